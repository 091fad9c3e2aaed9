# An example to copy into your own repository: your application against etcd faults, on every pull request.
# A fault that does not pass fails the job (exit code 1 fail, 3 error, 4
# unknown); the report is in the step summary and among the artefacts.
name: drill
on: [pull_request]
jobs:
  drill:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with: {go-version: stable}
      # A tag or a commit. Pin it, so that a new etcdrill can't fail your job.
      - run: go install github.com/etcdrill/etcdrill/cmd/etcdrill@f1c4e399787d
      - run: go build -o service ./fixtures/apps/service # your program
      - run: |
          url='http://127.0.0.1:${app.port}'
          etcdrill test --out runs --instances 2 --login \
            --probe "$url/health" --leader "$url/leader" --follows "service/color=$url/value" \
            -- ./service -port '${app.port}'
      - if: always()
        uses: actions/upload-artifact@v4
        with: {name: etcdrill-runs, path: runs}
