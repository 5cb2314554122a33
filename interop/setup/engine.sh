# SPDX-License-Identifier: Apache-2.0
# Podman, with Docker's own client and Compose.
for package in podman runc conmon netavark aardvark-dns iptables catatonit iproute2 kcat; do
  need "dpkg -s $package" "$package"
done
if [ ! -x "$cache/docker/bin/docker-compose" ]; then
  command -v micromamba >/dev/null || { echo "install micromamba, or put docker and docker-compose into $cache/docker/bin" >&2; exit 1; }
  micromamba create -q -y -p "$cache/docker" -c conda-forge docker-compose=5.5.1 docker-cli=29.5.2
fi
