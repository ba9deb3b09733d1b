name: Full tier

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  shards:
    name: Names of the shards
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - id: list
        run: |
          names=$(node scripts/shards.mjs)
          echo "names=$names" >> "$GITHUB_OUTPUT"

  shard:
    name: Shard ${{ matrix.shard }}
    needs: shards
    runs-on: ubuntu-24.04
    # A shard has a budget of 30 minutes, after the installation of its peers.
    timeout-minutes: 40
    strategy:
      fail-fast: false
      matrix:
        shard: ${{ fromJSON(needs.shards.outputs.names) }}
    # test.yml explains the container and the first three steps.
    container:
      image: node:20-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - run: chown -R root:root . "$HOME"
      - run: apt-get update
      - run: npm test
        env:
          SHARD: ${{ matrix.shard }}
