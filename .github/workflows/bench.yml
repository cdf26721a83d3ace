# Measures on request, with the peers that need WireGuard and ESP in the kernel.
name: bench
on: workflow_dispatch
permissions:
  contents: read
jobs:
  bench:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
        with: {persist-credentials: false}
      - uses: ./.github/actions/debian
      - run: docker exec -e BENCH_PARTS=overlays -e BENCH_ROUNDS=5 debian make bench
      - run: |
          regress/bench/blocks.sh | sed -n '/^== machine/,/^== ratios/{/^== /s/.*//;p}' |
              awk -f regress/bench/figures.awk build/bench/raw.txt - | tee table.md >>"$GITHUB_STEP_SUMMARY"
      - uses: actions/upload-artifact@v4
        with:
          name: bench
          path: |
            table.md
            build/bench/raw.txt
