name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  ci:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the tests build the last release, and compare inputs with .ci/passed
          persist-credentials: false
      # .ci/run needs root on Debian, loop devices, and a Docker engine that shares its network and files.
      - name: Run .ci/run on Debian
        run: |
          docker run --rm --init --privileged --network host \
            -v /var/run/docker.sock:/var/run/docker.sock -v /dev:/dev -v /tmp:/tmp -v "$PWD:$PWD" -w "$PWD" \
            -v /usr/bin/docker:/usr/bin/docker:ro -v /usr/libexec/docker:/usr/libexec/docker:ro \
            golang:1.27-bookworm sh -c 'git config --system safe.directory "*" && .ci/run'
