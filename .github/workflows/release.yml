# Drafts a GitHub release for a version tag. A maintainer publishes the draft.
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  ci:
    uses: ./.github/workflows/ci.yml

  draft:
    needs: ci
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-go@v5
        with:
          go-version: "1.27"
          check-latest: true
          cache: false
      - run: sudo apt-get update && sudo apt-get install -y --no-install-recommends qemu-user python3-setuptools python3-wheel node-typescript
      - run: make release
      - run: make test-with WHAT=digests
      - name: Create the draft
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          awk '/^## / { section++; next } section == 1' CHANGELOG.md |
            sed "s|](docs/|]($GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/docs/|g" |
            gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes-file - bin/release/*
