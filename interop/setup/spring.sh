# SPDX-License-Identifier: Apache-2.0
# A Maven repository with all that the tests of a Spring Boot project need. Only a run of a test downloads all of it.
if ! is_current "$cache/packages/spring" packages/spring/pom-*.xml ../packages/java/spring/pom.xml; then
  mkdir -p "$cache/packages/spring/src/test/java"
  echo 'class EmptyTest { @org.junit.jupiter.api.Test void runs() {} }' >"$cache/packages/spring/src/test/java/EmptyTest.java"
  # gregor-kafka-spring is not built yet, so its last dependency takes its place, at the version that Spring Boot chooses.
  utilities=$(sed -n '/<groupId>org.springframework.kafka/,/<\/dependency>/{/<version>/!p}' ../packages/java/spring/pom.xml | tr -d '\n')
  for pom in packages/spring/pom-*.xml; do
    sed "s|<!-- The dependency of the guide goes here. -->|<dependency>$utilities|" "$pom" >"$cache/packages/spring/pom.xml"
    mvn -q -B -f "$cache/packages/spring/pom.xml" "-Dmaven.repo.local=$cache/packages/spring/repository" test
  done
  # These files tie each jar to the mirror that it came from, which the user of the tests does not have in its settings.
  find "$cache/packages/spring/repository" -name _remote.repositories -delete
  remember
fi
