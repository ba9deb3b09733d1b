name: Test

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  quick:
    name: Quick tier, Node.js ${{ matrix.node }}
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    strategy:
      fail-fast: false
      matrix:
        # The oldest and the newest supported version.
        node: ["20.19.0", "26"]
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: ${{ matrix.node }}
      # GitHub sets CI, which would add the slow tier.
      - run: env -u CI npm test

  slow:
    name: Gate
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    # The tests run as root, with Debian 12's packages of Serf, nginx and Chromium. Their network namespaces and mounts need
    # --privileged, and --init reaps the children of the processes that they kill.
    container:
      image: node:20-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
        with:
          # The last release is built from the history.
          fetch-depth: 0
          persist-credentials: false
      # Git refuses a checkout that belongs to another user.
      - run: chown -R root:root . "$HOME"
      - run: apt-get update
      - run: .ci/run
