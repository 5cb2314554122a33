# SPDX-License-Identifier: Apache-2.0
# MIT's KDC and its tools.
need "command -v krb5kdc" krb5-kdc
need "command -v kadmin.local" krb5-admin-server
need "command -v kinit" krb5-user
need "compgen -G '/usr/lib*/*/sasl2/libgssapiv2.so*' || compgen -G '/usr/lib*/sasl2/libgssapiv2.so*'" libsasl2-modules-gssapi-mit
