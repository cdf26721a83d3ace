# Needs the secrets COSIGN_KEY and COSIGN_PASSWORD; see docs/release.md.
name: release
on:
  push:
    tags: ["v[0-9]*"]
permissions:
  contents: write
  packages: write
jobs:
  release:
    runs-on: ubuntu-latest
    container: {image: "debian:12", options: --privileged --init}
    defaults:
      run: {shell: bash}
    steps:
      - run: apt-get update && apt-get install -y bzip2 ca-certificates gh git make
      - uses: actions/checkout@v4
        with: {fetch-depth: 0, persist-credentials: false}
      - run: git config --system --add safe.directory "$PWD"
      - uses: mamba-org/setup-micromamba@v2
      - run: .ci/run
      - run: make release REGISTRY="ghcr.io/${GITHUB_REPOSITORY_OWNER,,}"
      - env:
          GH_TOKEN: ${{ github.token }}
          COSIGN_KEY: ${{ secrets.COSIGN_KEY }}
          COSIGN_PASSWORD: ${{ secrets.COSIGN_PASSWORD }}
        run: |
          skopeo login --authfile ~/.docker/config.json -u "$GITHUB_ACTOR" --password-stdin ghcr.io <<<"$GH_TOKEN"
          make publish REGISTRY="ghcr.io/${GITHUB_REPOSITORY_OWNER,,}" KEY=env://COSIGN_KEY
          gh release create "$GITHUB_REF_NAME" --notes-file CHANGES.md build/release/*
