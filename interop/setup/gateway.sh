# SPDX-License-Identifier: Apache-2.0
# Senders for the gateway: a browser, routers and a bundler for its pages, and OpenTelemetry's exporters for Node and Python.
need "command -v chromium" chromium
node gateway "$cache/gateway" gateway/otlp.js
python otlp/requirements.txt "$cache/otlp"
