# SPDX-License-Identifier: Apache-2.0
# Builds Gregor's image on any system: docker build -t gregor .

# Any image of Debian 12 with Go will do, such as a copy in your own registry.
ARG BUILD_IMAGE=golang:1.27-bookworm

FROM ${BUILD_IMAGE} AS build
ARG GOPROXY
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
# The program in release/image defines the files, for this image and for the archives of a release.
RUN release/images --directory /image

# These settings repeat those in release/image/main.go. A test compares the two images.
FROM scratch
COPY --from=build /image/ /
USER 1000
ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:/opt/kafka/bin TOOLS_WAIT_FOR_BROKER=true
EXPOSE 9092
VOLUME ["/etc/kafka/secrets", "/var/lib/kafka/data", "/mnt/shared/config"]
HEALTHCHECK --interval=10s --timeout=10s --start-period=1m --retries=3 CMD ["gregor", "container", "health"]
LABEL org.opencontainers.image.title="gregor" \
      org.opencontainers.image.description="Apache Kafka as one binary" \
      org.opencontainers.image.licenses="Apache-2.0 AND GPL-2.0-only AND GPL-3.0-or-later AND LGPL-2.1-or-later AND MPL-2.0 AND BSD-3-Clause AND MIT"
CMD ["/etc/kafka/docker/run"]
