<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- Kafka's jars are left out, since the worker has them. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>gregor</groupId>
  <artifactId>debezium-mysql</artifactId>
  <version>3.7.1.Final</version>
  <licenses><license><name>Apache-2.0; MySQL's driver is under GPL-2.0 with the Universal FOSS Exception</name></license></licenses>
  <dependencies>
    <dependency>
      <groupId>io.debezium</groupId><artifactId>debezium-connector-mysql</artifactId><version>${project.version}</version>
      <exclusions>
        <exclusion><groupId>org.apache.kafka</groupId><artifactId>*</artifactId></exclusion>
      </exclusions>
    </dependency>
  </dependencies>
</project>
