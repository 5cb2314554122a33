# SPDX-License-Identifier: Apache-2.0
# The jars of the short names as a Maven repository, and the databases and readers at their other ends.
need "command -v mariadbd" mariadb-server
python plugins/requirements.txt "$cache/plugins-python"

for server in mysql/bin/mysqld:mysql-server=9.6.0 mongodb/bin/mongod:mongodb=8.3.7; do
  [ ! -x "$cache/${server%:*}" ] || continue
  command -v micromamba >/dev/null || { echo "install micromamba, or put ${server#*:} at $cache/${server%:*}" >&2; exit 1; }
  micromamba create -q -y -p "$cache/${server%%/*}" -c conda-forge "${server#*:}"
done

# This also checks that the built-in lists and classes are what their sources give.
need_java
mapfile -t inputs < <(find ../release/java ../internal/cli/connectors/install/embedded -type f | sort)
if ! is_current "$cache/plugins-repository" "${inputs[@]}"; then
  need "command -v mvn" maven
  ../release/java/update --check "$cache/plugins-repository"
  remember
fi
