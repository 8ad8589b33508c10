name: nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  full:
    uses: ./.github/workflows/linux.yml
    with:
      command: .ci/run --full
      minutes: 90

  network-threads:
    uses: ./.github/workflows/linux.yml
    with:
      command: AGENA_NETWORK_THREADS=2 .ci/run --full crash interop
      minutes: 90

  # The gate installs the packages, and shows that the tests pass without a new seed or a mutant.
  seeds:
    uses: ./.github/workflows/linux.yml
    with:
      command: .ci/run && npm run suite -- explore --minutes 90 seeds
      minutes: 150

  mutants:
    uses: ./.github/workflows/linux.yml
    with:
      command: .ci/run && npm run suite -- mutants
      minutes: 150

  # Any advisory fails for the dependencies that users install, and a severe one for the others.
  audit:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version-file: .nvmrc
      - run: npm audit --omit=dev
      - run: npm audit --audit-level=high
