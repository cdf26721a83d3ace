name: Debian
description: >
  Starts the container "debian", a privileged Debian 12 with the checkout as its
  working directory. A job's own container would start too early, because only the
  runner can load the kernel's modules.
runs:
  using: composite
  steps:
    - uses: mamba-org/setup-micromamba@v2
      with:
        micromamba-binary-path: ${{ runner.temp }}/bin/micromamba
        init-shell: none
    - shell: bash
      run: |
        sudo modprobe br_netfilter
        docker run --detach --name debian --privileged --init \
            --volume "$RUNNER_TEMP/bin/micromamba:/usr/local/bin/micromamba:ro" \
            --volume "$PWD:/weaved" --workdir /weaved debian:12 sleep infinity
        docker exec debian sh -ec 'apt-get update
            apt-get install -y ca-certificates git make
            git config --system --add safe.directory /weaved'
