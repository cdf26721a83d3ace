# Needs the secrets COSIGN_KEY and COSIGN_PASSWORD; see docs/internals/release.md.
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
    defaults:
      run: {shell: bash}
    steps:
      - uses: actions/checkout@v4
        with: {fetch-depth: 0, persist-credentials: false}
      - uses: ./.github/actions/debian
      # "make release" runs all tests, also those with the router of Weave Net.
      - run: |
          docker cp "$(docker create weaveworks/weave:2.8.1):/home/weave/weaver" - |
              docker cp - debian:/opt
      - run: docker exec debian make release WEAVER=/opt/weaver REGISTRY="ghcr.io/${GITHUB_REPOSITORY_OWNER,,}"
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
