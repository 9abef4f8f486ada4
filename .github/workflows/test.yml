# Runs the README's test command on a bare machine, the unit checks, all suites of acceptance/suites.txt in shards,
# the comparison of embedded programs and govulncheck, each in its own job.
name: test
on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 3 * * 1" # new vulnerabilities and packages arrive without a commit
  workflow_call:
permissions:
  contents: read
jobs:
  bare:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      - run: sudo env "PATH=$PATH" .ci/bare go test ./...

  quick:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # some tests build a released version
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      - run: sudo --preserve-env=CI env "PATH=$PATH" sh acceptance/check quick
      - run: GOOS=darwin go vet ./...

  shards:
    runs-on: ubuntu-24.04
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      - id: list
        run: |
          names=$(go run ./acceptance/harness/choose -list)
          echo "names=$names" >>"$GITHUB_OUTPUT"

  shard:
    needs: shards
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    strategy:
      fail-fast: false
      matrix:
        shard: ${{ fromJSON(needs.shards.outputs.names) }}
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      - name: Allow user namespaces, for the builder without root
        run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - name: Install micromamba, with which suites install what Ubuntu lacks
        uses: mamba-org/setup-micromamba@v2
      - run: sudo --preserve-env=CI,CLUSTERFORM_ACCEPTANCE_LONG env "PATH=$PATH" sh acceptance/check shard "$SHARD"
        env:
          CLUSTERFORM_ACCEPTANCE_LONG: ${{ (github.ref_type == 'tag' || github.event_name == 'schedule') && '1' || '' }}
          SHARD: ${{ matrix.shard }}

  embedded:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      - name: Build the programs for hosts and images, and compare them with the lock file
        run: |
          GOTOOLCHAIN=auto go generate ./cmd/clusterform
          CLUSTERFORM_ACCEPTANCE_LONG=1 go test -run TestBinaries ./images/entrypoint

  govulncheck:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      - run: go run golang.org/x/vuln/cmd/govulncheck@v1.11.0 ./...
