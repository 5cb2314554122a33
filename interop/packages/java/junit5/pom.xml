<!-- SPDX-License-Identifier: Apache-2.0 : only names the jar of the tests with JUnit 5 -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>gregor</groupId><artifactId>interop-packages-junit5</artifactId><version>1</version>
  <dependencies>
    <dependency><groupId>org.junit.platform</groupId><artifactId>junit-platform-console-standalone</artifactId><version>1.10.5</version></dependency>
  </dependencies>
</project>
