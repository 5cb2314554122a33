# SPDX-License-Identifier: Apache-2.0
# Debian's essential packages and apt. With Go, they replace the Dockerfile's base image, which the suite cannot pull.
if ! is_current "$cache/build-image" setup/build-image.sh; then
  rm -rf "$cache"/build-image/{archives,root}
  mkdir -p "$cache"/build-image/{archives/partial,root}
  apt-get update -qq
  apt-get install -qq --download-only --no-install-recommends -o Debug::NoLocking=true -o APT::Sandbox::User=root \
    -o Dir::State::status=/dev/null -o "Dir::Cache=$cache/build-image" '?essential' usr-is-merged apt >/dev/null
  for package in "$cache"/build-image/archives/*.deb; do dpkg-deb -x "$package" "$cache/build-image/root"; done
  cp "$cache"/build-image/root/{usr/share/base-passwd/passwd.master,etc/passwd}
  remember
fi
go mod download -C ..
