# SPDX-License-Identifier: Apache-2.0
# PostgreSQL, for connect/sql.
need "compgen -G '/usr/lib/postgresql/*/bin/postgres'" postgresql
