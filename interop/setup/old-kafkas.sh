# SPDX-License-Identifier: Apache-2.0
# Releases of Kafka with ZooKeeper, from which the long form moves in. fixture.StartOldKafka runs them.
# Their SASL logins need the Security Manager's API, which Java 24 has disabled.
need_java_17

old_kafka() { # version of Scala, of Kafka
  local project=$cache/kafka-$2.project release
  release=$(cut -d. -f1,2 <<<"$2")
  mkdir -p "$project"
  {
    echo '<project><modelVersion>4.0.0</modelVersion><groupId>interop</groupId><artifactId>kafka</artifactId><version>1</version><dependencies>'
    # Kafka 0.11 needs JAXB, which Java no longer has.
    printf '<dependency><groupId>%s</groupId><artifactId>%s</artifactId><version>%s</version></dependency>\n' \
      org.apache.kafka "kafka_$1" "$2" org.apache.zookeeper zookeeper 3.5.9 javax.xml.bind jaxb-api 2.3.1
    echo '</dependencies></project>'
  } >"$project/pom.xml"
  jars "$project" "$cache/kafka-$release"
  rm -r "$project"
}

old_kafka 2.12 0.11.0.3
old_kafka 2.13 2.8.2
old_kafka 2.13 3.8.1
