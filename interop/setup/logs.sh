# SPDX-License-Identifier: Apache-2.0
# For the file, syslog, metrics and object connectors: senders and HDFS.
need "command -v logrotate" logrotate
need "command -v rsyslogd" rsyslog
need "command -v logger" bsdutils
need "command -v openssl" openssl

jars loggers "$cache/loggers"
classes "$cache/loggers" "$cache/loggers" loggers/LogLines.java

jars objects "$cache/hdfs"
classes "$cache/hdfs" "$cache/hdfs" objects/MiniHdfs.java

if [ -n "${INTEROP_SPARK:-}" ]; then
  jars spark "$cache/spark"
  classes "$cache/spark" "$cache/spark" spark/Query.java
fi
