# SPDX-License-Identifier: Apache-2.0
# The frameworks of the applications that gregor crash-test is tried on.
python crashtest/python/requirements.txt "$cache/crashtest/python"
jars crashtest/java "$cache/crashtest/java"
classes "$cache/crashtest/java" "$cache/crashtest/java" crashtest/java/*.java
