name: Long tests
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  long:
    strategy:
      fail-fast: false
      matrix:
        area: [core, cdc, streams, group, postgres, extensions, kafka, old-kafka, kerberos, referee, race, fuzz]
    runs-on: ubuntu-latest
    timeout-minutes: 300
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      - uses: mamba-org/setup-micromamba@v2
        if: matrix.area == 'extensions' || matrix.area == 'referee'
      - run: sudo test/needs.sh --install pg_repack pgbouncer
        if: matrix.area == 'extensions'
      - run: sudo test/needs.sh --install kerberos
        if: matrix.area == 'kerberos'
      - run: make test-long AREA=${{ matrix.area }}
