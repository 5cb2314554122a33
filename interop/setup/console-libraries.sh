# SPDX-License-Identifier: Apache-2.0
# The type checker and the accessibility checker for the console's page.
node console "$cache/console" console/page.js
