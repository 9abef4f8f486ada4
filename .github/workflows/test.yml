# Runs the README's test command on a bare machine, the unit checks, all suites of acceptance/suites.txt in shards,
# the quickstart, the embedded programs and govulncheck, each in its own job. What users run themselves is also tested
# with the newest Go, so that its changes show here first.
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
    strategy:
      fail-fast: false
      matrix:
        go: ["1.27", stable]
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      - uses: actions/setup-go@v7
        with:
          go-version: ${{ matrix.go }}
      - run: sudo env "PATH=$PATH" .ci/bare go test ./...

  quick:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # some tests build a released version
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
      - run: sudo --preserve-env=CI env "PATH=$PATH" sh acceptance/check quick
      - run: GOOS=darwin go vet ./...

  shards:
    runs-on: ubuntu-24.04
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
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
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
      - name: Allow user namespaces, for the builder without root
        run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - name: Install micromamba, with which suites install what Ubuntu lacks
        uses: mamba-org/setup-micromamba@v3
      - run: sudo --preserve-env=CI,CLUSTERFORM_ACCEPTANCE_LONG env "PATH=$PATH" sh acceptance/check shard "$SHARD"
        env:
          CLUSTERFORM_ACCEPTANCE_LONG: ${{ (github.ref_type == 'tag' || github.event_name == 'schedule') && '1' || '' }}
          SHARD: ${{ matrix.shard }}

  programs:
    runs-on: ubuntu-24.04
    timeout-minutes: 40
    strategy:
      fail-fast: false
      matrix:
        go: ["1.27", stable]
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version: ${{ matrix.go }}
          cache: false
      - run: sudo env "PATH=$PATH" GOTOOLCHAIN=local go run ./acceptance/quickstart
      - name: Build the programs for hosts and images, for all platforms
        run: |
          go generate ./cmd/clusterform
          CLUSTERFORM_ACCEPTANCE_LONG=1 go test -run TestBinaries ./images/entrypoint

  govulncheck:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
      - run: go run golang.org/x/vuln/cmd/govulncheck@v1.11.0 ./...
