# SPDX-License-Identifier: Apache-2.0
# The clients and test runners of the packages' users, and the packages' compilers and linters.
python packages/python/requirements.txt "$cache/packages/python"
python ../packages/python/requirements-lint.txt "$cache/packages/python-lint"
node packages/node "$cache/packages/node" packages/node/billing.js
node ../packages/node "$cache/packages/node-lint" ../packages/node/tsconfig.json
jars packages/java "$cache/packages/java"
jars packages/java/junit5 "$cache/packages/junit5"

# Maven downloads a plug-in's dependencies only when it runs the plug-in.
if ! is_current "$cache/packages/java-lint" ../packages/java/pom.xml; then
  cp ../packages/java/{pom.xml,checkstyle.xml} "$cache/packages/java-lint/"
  mvn -q -B -f "$cache/packages/java-lint/pom.xml" compile checkstyle:check
  remember
fi
