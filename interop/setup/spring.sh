# SPDX-License-Identifier: Apache-2.0
# A Maven repository with all that the tests of a Spring Boot project need. Only a run of a test downloads all of it.
if ! is_current "$cache/packages/spring" packages/spring/pom.xml; then
  mkdir -p "$cache/packages/spring/src/test/java"
  cp packages/spring/pom.xml "$cache/packages/spring/"
  echo 'class EmptyTest { @org.junit.jupiter.api.Test void runs() {} }' >"$cache/packages/spring/src/test/java/EmptyTest.java"
  mvn -q -B -f "$cache/packages/spring/pom.xml" "-Dmaven.repo.local=$cache/packages/spring/repository" test
  # These files tie each jar to the mirror that it came from, which the user of the tests does not have in its settings.
  find "$cache/packages/spring/repository" -name _remote.repositories -delete
  remember
fi
