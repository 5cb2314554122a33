<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- Kafka's jars are left out, since the worker has them. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>gregor</groupId>
  <artifactId>mongodb</artifactId>
  <version>2.0.1</version>
  <licenses><license><name>Apache-2.0</name></license></licenses>
  <dependencies>
    <dependency>
      <groupId>org.mongodb.kafka</groupId><artifactId>mongo-kafka-connect</artifactId><version>${project.version}</version>
      <exclusions>
        <exclusion><groupId>org.apache.kafka</groupId><artifactId>*</artifactId></exclusion>
      </exclusions>
    </dependency>
  </dependencies>
</project>
