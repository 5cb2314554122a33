<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- Kafka's worker and the short names of gregor connect install. After a change, run ./update. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>gregor</groupId>
  <artifactId>java</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <modules>
    <module>worker.xml</module>
    <module>avro.xml</module>
    <module>debezium-mariadb.xml</module>
    <module>debezium-mysql.xml</module>
    <module>iceberg.xml</module>
    <module>mongodb.xml</module>
  </modules>
</project>
