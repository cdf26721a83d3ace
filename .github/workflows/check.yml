name: check
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
jobs:
  check:
    runs-on: ubuntu-latest
    # The tests make network namespaces.
    container: {image: "debian:12", options: --privileged --init}
    steps:
      - run: apt-get update && apt-get install -y bzip2 ca-certificates git make
      # The tests of compatibility build earlier commits.
      - uses: actions/checkout@v4
        with: {fetch-depth: 0, persist-credentials: false}
      - run: git config --system --add safe.directory "$PWD"
      - uses: mamba-org/setup-micromamba@v2
      - run: .ci/run
