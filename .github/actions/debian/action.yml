name: Debian
description: >
  Starts the container "debian", a privileged Debian with the checkout as its
  working directory. A job's own container would start too early, because only the
  runner can load the kernel's modules.
inputs:
  version:
    description: The release of Debian.
    default: "12"
runs:
  using: composite
  steps:
    - uses: mamba-org/setup-micromamba@v2
      with:
        micromamba-binary-path: ${{ runner.temp }}/bin/micromamba
        init-shell: none
    - shell: bash
      env:
        VERSION: ${{ inputs.version }}
      run: |
        sudo modprobe br_netfilter
        docker run --detach --name debian --privileged --init \
            --volume "$RUNNER_TEMP/bin/micromamba:/usr/local/bin/micromamba:ro" \
            --volume "$PWD:/weaved" --workdir /weaved "debian:$VERSION" sleep infinity
        docker exec debian sh -ec 'apt-get update
            apt-get install -y ca-certificates git make
            git config --system --add safe.directory /weaved'
