<?xml version="1.0" encoding="UTF-8"?>
<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- This POM only tells users what the jar needs. The POM of gregor-kafka compiles the package gregor.kafka.spring with the rest. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>gregor</groupId>
  <artifactId>gregor-kafka-spring</artifactId>
  <version>0-SNAPSHOT</version>
  <description>An annotation that replaces Spring's EmbeddedKafka with Gregor</description>
  <licenses>
    <license><name>Apache-2.0</name></license>
  </licenses>

  <dependencies>
    <dependency>
      <groupId>gregor</groupId>
      <artifactId>gregor-kafka</artifactId>
      <version>0-SNAPSHOT</version>
    </dependency>
    <!-- The jars with the programs go here. -->

    <!-- Spring Boot replaces this oldest supported version with its own. Tests keep Spring's utilities, but need no Kafka server. -->
    <dependency>
      <groupId>org.springframework.kafka</groupId>
      <artifactId>spring-kafka-test</artifactId>
      <version>3.3.16</version>
      <exclusions>
        <exclusion><groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId></exclusion>
        <exclusion><groupId>org.apache.kafka</groupId><artifactId>kafka-metadata</artifactId></exclusion>
        <exclusion><groupId>org.apache.kafka</groupId><artifactId>kafka-server</artifactId></exclusion>
        <exclusion><groupId>org.apache.kafka</groupId><artifactId>kafka-server-common</artifactId></exclusion>
        <exclusion><groupId>org.apache.kafka</groupId><artifactId>kafka-test-common-runtime</artifactId></exclusion>
        <exclusion><groupId>org.apache.zookeeper</groupId><artifactId>zookeeper</artifactId></exclusion>
      </exclusions>
    </dependency>
  </dependencies>
</project>
