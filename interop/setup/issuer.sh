# SPDX-License-Identifier: Apache-2.0
# An OpenID provider.
node issuer "$cache/issuer" issuer/issuer.js
