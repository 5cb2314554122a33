# SPDX-License-Identifier: Apache-2.0
name: checks

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 3 * * *"
  workflow_dispatch:
    inputs:
      form:
        description: The form of the suites
        type: choice
        options: [short, long]

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  # Each change gets the required checks. Once a day, all suites run.
  run:
    if: github.event_name != 'workflow_dispatch'
    runs-on: ubuntu-latest
    timeout-minutes: ${{ github.event_name == 'schedule' && 240 || 90 }}
    # The suites install Debian's packages as root, and some create network namespaces.
    container:
      image: golang:1.27-bookworm
      options: --init --privileged
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # The tests of upgrades build earlier releases.
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - uses: actions/setup-python@v5
        with:
          python-version: | # The last one becomes python3.
            3.14
            3.15
      - uses: actions/setup-java@v4
        with:
          distribution: temurin
          java-version: 25
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - name: Run the checks
        env:
          SCOPE: ${{ github.event_name == 'schedule' && 'all' || '' }}
        run: |
          git config --global --add safe.directory "$PWD"
          .ci/run "$SCOPE"

  # A vulnerability can be published without any change here, so this check runs daily and does not decide whether a change lands.
  vulnerabilities:
    if: github.event_name == 'schedule'
    runs-on: ubuntu-latest
    timeout-minutes: 30
    container:
      image: golang:1.27-bookworm # It has the newest patch release of Go, whose standard library is checked too.
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - name: Look for known vulnerabilities
        run: |
          git config --global --add safe.directory "$PWD"
          go run golang.org/x/vuln/cmd/govulncheck@v1.11.0 ./...

  # The program runs on the real file systems of macOS and Windows.
  native:
    name: ${{ matrix.system }}
    runs-on: ${{ matrix.system }}-latest
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        system: [macos, windows]
    defaults:
      run:
        shell: bash
    steps:
      - name: Keep line endings and long paths
        run: |
          git config --global core.autocrlf false
          git config --global core.longpaths true
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      - name: Run the tests
        run: .ci/native

  # On request, each suite runs as a job of its own, in its short or its long form.
  suite:
    if: github.event_name == 'workflow_dispatch'
    name: ${{ matrix.suite }}
    runs-on: ubuntu-latest
    timeout-minutes: ${{ inputs.form == 'long' && 350 || 45 }}
    container:
      image: golang:1.27-bookworm
      options: --init --privileged
    strategy:
      fail-fast: false
      matrix:
        suite:
          - arm
          - bench
          - chart
          - clients
          - cluster
          - connect
          - connectors
          - console
          - containers
          - coverage
          - everyday
          - groups
          - images
          - kafkatests
          - lake
          - lint
          - manual
          - model
          - capped
          - nexmark
          - packages
          - crashtest
          - plugins
          - race
          - raw
          - release
          - security
          - services
          - sim
          - streams
          - streams-soak
          - style
          - systems
          - takeover
          - tools
          - unit
          - wine
          - years
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # The tests of upgrades build earlier releases.
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - uses: actions/setup-python@v5
        with:
          python-version: | # The last one becomes python3.
            3.14
            3.15
      - uses: actions/setup-java@v4
        with:
          distribution: temurin
          java-version: 25
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - name: Run the suite
        env:
          SUITE: ${{ matrix.suite }}
          FORM: ${{ inputs.form || 'short' }}
        run: |
          git config --global --add safe.directory "$PWD"
          ".ci/suites/$SUITE" "$FORM"
