# Runs a command on Debian as root, since the tests mount disk images and make network namespaces.
name: linux

on:
  workflow_call:
    inputs:
      command: { type: string, required: true }
      minutes: { type: number, required: true }

permissions:
  contents: read

jobs:
  run:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ inputs.minutes }}
    container:
      image: node:26-bookworm
      options: --privileged --init --volume /dev:/dev
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
          persist-credentials: false
      - run: git config --global --add safe.directory '*'
      - uses: mamba-org/setup-micromamba@v3
        with:
          environment-name: tests
          create-args: openjdk=25 maven python=3.15 pip go minio-server kubernetes-helm actionlint
      - run: ${{ inputs.command }}
        shell: bash -el {0}
