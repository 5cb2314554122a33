# SPDX-License-Identifier: Apache-2.0
# kcat, and the clients of Python and Node.
need "command -v kcat" kcat
python python/requirements.txt "$cache/python"
node node "$cache/node" node/client.js
