<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- Kafka's worker. Iceberg's sink 1.12 does not run on 4.4, which moved the class AppInfoParser. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>gregor</groupId>
  <artifactId>worker</artifactId>
  <version>4.3.2</version>
  <licenses><license><name>Apache-2.0; Jersey and the Jakarta APIs are under EPL-2.0</name></license></licenses>
  <dependencies>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>connect-runtime</artifactId><version>${project.version}</version></dependency>
    <dependency><groupId>org.apache.logging.log4j</groupId><artifactId>log4j-slf4j-impl</artifactId><version>2.26.1</version></dependency>
    <dependency><groupId>org.apache.logging.log4j</groupId><artifactId>log4j-core</artifactId><version>2.26.1</version></dependency>
  </dependencies>
</project>
