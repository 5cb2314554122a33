# SPDX-License-Identifier: Apache-2.0
# Every target is a line that a person could type.

.DEFAULT_GOAL := targets
export GO ?= go
# With the same flags, all targets and suites share their compiled packages.
go := . .ci/go-flags.sh && $(GO)

.PHONY: targets
targets: ## print the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "%-14s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

.PHONY: build
build: ## bin/gregor, a static binary
	$(go) build -ldflags=-s -o bin/gregor ./cmd/gregor

.PHONY: run
run: build ## a broker on localhost:9092
	bin/gregor server

.PHONY: console
console: ## internal/service/console/web/dist, the console's page; needs no Node
	$(go) run -C internal/service/console/web/build .

.PHONY: test
# The timeout is for each package. On a slow laptop the largest ones need more than Go's ten minutes.
# Two slow packages begin first, because they would otherwise run alone at the end.
# Tests often wait, so a small machine runs one package more than it has processors. A -p in GOFLAGS comes later and wins.
# Only the command line sets PKG and RUN, so that a variable in the environment cannot leave out tests.
test: PKG = ./test/program ./streams/internal/run/integration ./...
test: RUN =
test: at_once = $(shell n=$$(getconf _NPROCESSORS_ONLN) && [ $$n -le 4 ] && echo -p=$$((n + 1)))
test: ## all tests; PKG=./internal/broker/storage for one package, RUN=Name for some of its tests
	. .ci/go-flags.sh && GOFLAGS="$(at_once) $$GOFLAGS" $(GO) test -timeout 60m $(if $(value RUN),-run '$(value RUN)') $(PKG)

.PHONY: check
check: ## the suites that this branch's changes can affect, and its tests 20 times; BASE=commit for the changes since another one
	.ci/check

.PHONY: race
race: ## all tests under the race detector
	.ci/suites/race long

.PHONY: style
style: ## formatting and the style rules, in seconds; run it before each commit
	.ci/suites/style

.PHONY: lint
lint: style ## formatting, style, golangci-lint, other systems' types, the public API and the workflow
	.ci/suites/lint

.PHONY: arrows
arrows: ## check the imports against docs/architecture/arrows.txt
	$(go) test -count=1 -run TestArrows ./docs/architecture

.PHONY: release
release: ## dist/: archives for six systems, Debian packages, checksums; tries them (root, Debian)
	./release/build && ./release/check

.PHONY: packages
packages: ## dist/packages: the packages for tests in Python, Node and Java; needs those languages' tools
	./release/packages

.PHONY: images
images: ## dist/: container images for `docker load`, without a container engine; checks their files (root, Debian)
	./release/images && ./release/check-images

.PHONY: module
module: ## dist/module: the Go module under a path that others can get; MODULE=example.org/you/gregor
	$(go) run ./release/module -path "$(MODULE)" -version "v$$(release/version)"

.PHONY: fuzz
fuzz: ## every fuzz target, FUZZTIME each (default 20000x)
	./.ci/fuzz

.PHONY: sim
sim: ## simulations of packages and of whole clusters; SEEDS of them (internal/testing/seeds)
	SEEDS=$${SEEDS:-2000} .ci/suites/sim

.PHONY: interop
interop: ## real foreign clients and Kafka's own tools against gregor
	./interop/run

.PHONY: cluster
cluster: ## three and five real processes in network namespaces, broken in turn (root, Linux); RUN=name: one of them
	.ci/suites/cluster

.PHONY: failover
failover: ## how long clients wait when a broker goes, as a table (root, Linux); TRIALS of each kind
	export TRIALS=$${TRIALS:-30}; $(go) test -tags cluster -count=1 -timeout 60m -v -run Failover ./test/cluster

.PHONY: soak
soak: ## the long form of every suite, which takes hours and continues after an interruption; SUITES="sim race" for some of them
	.ci/soak $(SUITES)

.PHONY: bench-kafka
bench-kafka: ## Gregor beside Apache Kafka and BookKeeper, into dist/bench-kafka (see bench/README.md); ARGS="-rows defaults"
	./bench/kafka/run $(ARGS)

.PHONY: bench-tier
bench-tier: ## tiered storage, also beside Kafka's LocalTieredStorage (see bench/README.md); ARGS="-rows cpu"
	./bench/tier/run $(ARGS)

.PHONY: bench-keys
bench-keys: ## reads by key and conditional appends, beside PostgreSQL and NATS (see docs/performance-keys.md); ARGS="-rows rivals"
	./bench/keys/run $(ARGS)

.PHONY: bench-link
bench-link: ## a link beside Java's MirrorMaker 2 and beside a new follower; then the two MirrorMakers
	./bench/link/run
	./bench/mirrormaker/run

.PHONY: bench-streams
bench-streams: ## package streams beside Java's Kafka Streams (see bench/streams/README.md)
	./bench/streams/run

.PHONY: docs
docs: ## regenerate docs/reference from the code
	$(go) generate ./...
