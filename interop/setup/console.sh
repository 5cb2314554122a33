# SPDX-License-Identifier: Apache-2.0
# The browser, the accessibility checker and the type checker for the console's page.
need "command -v chromium" chromium
need "compgen -G '/usr/share/fonts/*/dejavu/DejaVuSansMono.ttf'" fonts-dejavu-core
node console "$cache/console" console/page.js
