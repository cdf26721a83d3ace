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
    strategy:
      fail-fast: false
      matrix: {debian: ["12", "13"]}
    steps:
      # The tests of compatibility build earlier commits.
      - uses: actions/checkout@v4
        with: {fetch-depth: 0, persist-credentials: false}
      - uses: ./.github/actions/debian
        with:
          version: ${{ matrix.debian }}
      - run: docker exec debian .ci/run
