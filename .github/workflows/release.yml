# Needs the secrets COSIGN_KEY and COSIGN_PASSWORD; see docs/internals/release.md.
name: release
on:
  push:
    tags: ["v[0-9]*"]
permissions:
  contents: read
defaults:
  run: {shell: bash}
jobs:
  # The tests run other projects' programs as root, so nothing of this job is published.
  check:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
        with: {fetch-depth: 0, persist-credentials: false}
      - uses: ./.github/actions/debian
      - run: |
          docker cp "$(docker create weaveworks/weave:2.8.1):/home/weave/weaver" - |
              docker cp - debian:/opt
      - run: docker exec debian make check-strict check-conformance WEAVER=/opt/weaver
  build:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
        with: {fetch-depth: 0, persist-credentials: false}
      - uses: ./.github/actions/debian
      - run: docker exec debian make release-files REGISTRY="ghcr.io/${GITHUB_REPOSITORY_OWNER,,}"
      - uses: actions/upload-artifact@v4
        with: {name: release, path: build/release, if-no-files-found: error}
  # Only this job has the key and may write. It builds nothing.
  sign:
    needs: [check, build]
    runs-on: ubuntu-latest
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/checkout@v4
        with: {persist-credentials: false}
      - uses: actions/download-artifact@v4
        with: {name: release, path: build/release}
      - uses: ./.github/actions/debian
      - run: docker exec debian etc/deps.sh skopeo
      - env:
          GH_TOKEN: ${{ github.token }}
          COSIGN_KEY: ${{ secrets.COSIGN_KEY }}
          COSIGN_PASSWORD: ${{ secrets.COSIGN_PASSWORD }}
        run: |
          docker exec -i debian skopeo login --authfile /root/.docker/config.json \
              -u "$GITHUB_ACTOR" --password-stdin ghcr.io <<<"$GH_TOKEN"
          docker exec -e COSIGN_KEY -e COSIGN_PASSWORD debian \
              make publish REGISTRY="ghcr.io/${GITHUB_REPOSITORY_OWNER,,}" KEY=env://COSIGN_KEY
          gh release create "$GITHUB_REF_NAME" --notes-file CHANGES.md build/release/*
