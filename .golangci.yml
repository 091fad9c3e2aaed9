# `make lint` runs it, in the version that the Makefile names.
version: "2"
linters:
  default: standard # errcheck, govet, ineffassign, staticcheck, unused
  enable: [gochecknoinits, misspell, nolintlint, unconvert]
  settings:
    errcheck:
      exclude-functions:
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
issues:
  new-from-rev: 0dc0aab # older code is not held to it
  max-issues-per-linter: 0
  max-same-issues: 0
formatters:
  enable: [gofmt]
