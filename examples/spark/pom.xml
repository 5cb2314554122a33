<!-- SPDX-License-Identifier: Apache-2.0 -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>gregor</groupId><artifactId>example-spark</artifactId><version>1</version>
  <properties><spark>4.3.0</spark><aws>2.35.4</aws></properties>
  <dependencies>
    <dependency><groupId>org.apache.spark</groupId><artifactId>spark-sql_2.13</artifactId><version>${spark}</version></dependency>
    <dependency><groupId>org.apache.spark</groupId><artifactId>spark-sql-kafka-0-10_2.13</artifactId><version>${spark}</version></dependency>
    <!-- This must have the version of Spark's Hadoop. It would bring the whole AWS SDK, of which it needs only the parts below. -->
    <dependency>
      <groupId>org.apache.hadoop</groupId><artifactId>hadoop-aws</artifactId><version>3.5.0</version>
      <exclusions><exclusion><groupId>software.amazon.awssdk</groupId><artifactId>bundle</artifactId></exclusion></exclusions>
    </dependency>
    <dependency><groupId>software.amazon.awssdk</groupId><artifactId>s3-transfer-manager</artifactId><version>${aws}</version></dependency>
    <dependency><groupId>software.amazon.awssdk</groupId><artifactId>apache-client</artifactId><version>${aws}</version></dependency>
  </dependencies>
  <build>
    <defaultGoal>dependency:copy-dependencies dependency:copy</defaultGoal>
    <plugins>
      <plugin>
        <artifactId>maven-dependency-plugin</artifactId>
        <configuration>
          <outputDirectory>${project.basedir}/libs</outputDirectory>
          <artifactItems>
            <!-- S3Proxy stands in for S3. It runs in a JVM of its own. -->
            <artifactItem>
              <groupId>org.gaul</groupId><artifactId>s3proxy</artifactId><version>2.9.0</version>
              <classifier>jar-with-dependencies</classifier>
              <outputDirectory>${project.basedir}</outputDirectory><destFileName>s3proxy.jar</destFileName>
            </artifactItem>
          </artifactItems>
        </configuration>
      </plugin>
    </plugins>
  </build>
</project>
