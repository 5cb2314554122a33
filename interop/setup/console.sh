# SPDX-License-Identifier: Apache-2.0
# The browser for the console's page, and the spreadsheet program for its exports.
need "command -v chromium" chromium
need "compgen -G '/usr/share/fonts/*/dejavu/DejaVuSansMono.ttf'" fonts-dejavu-core
need "command -v soffice" libreoffice-calc-nogui
