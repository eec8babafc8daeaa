# golangci-lint v2, run by `make lint` and `make test`.
# Few linters, each for a fault that we would really make; what a reviewer sees at
# once (line length, naming taste) is not here.
version: "2"

linters:
  default: none
  enable:
    # An error dropped is a frame lost in silence.
    - errcheck
    # What the compiler lets through: copied locks, wrong format verbs, lost cancels.
    - govet
    # Real bugs and dead code, with almost no false alarms.
    - staticcheck
    - unused
    - ineffassign
    # Sentinel errors travel wrapped: == and type assertions on them stop working without a word.
    - errorlint
    # A result list or a query that failed half-way looks like a short one.
    - rowserrcheck
    - sqlclosecheck
    # A response body left open holds its connection: the outbox and the metrics port live long.
    - bodyclose
    # A context replaced half-way down no longer aborts; pipeline.Desk detaches on purpose and says so with nolint.
    - contextcheck
    # A nolint without its linter and reason hides the next fault on the same line.
    - nolintlint
    # Verdicts, reasons and states are switched on everywhere: a new one must be thought about at each place.
    - exhaustive
    # Read by people whose first language is not English; a misspelt word is not found by search.
    - misspell
    # Habit 29: functions under 60 lines, one decision at a time.
    - funlen
    - gocyclo
    # Habit 1: a package says what it does and must not know, exported names say units, shapes and errors.
    - revive
  settings:
    errcheck:
      exclude-functions:
        # Writes to a terminal or a buffer; what matters is flushed and checked.
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
        - (*text/tabwriter.Writer).Flush
    exhaustive:
      # A switch with a default has thought about it.
      default-signifies-exhaustive: true
    misspell:
      # The MQTT broker.
      ignore-rules: [mosquitto]
    nolintlint:
      require-explanation: true
      require-specific: true
    funlen:
      lines: 60
      statements: 45
      ignore-comments: true
    gocyclo:
      min-complexity: 18
    staticcheck:
      checks:
        - all
        # Quick fixes are an editor's offers, not faults. Comments are revive's.
        - -QF*
        - -ST1000
        - -ST1020
        - -ST1021
        - -ST1022
    revive:
      rules:
        - name: package-comments
        - name: exported
          # Whether a name stutters is taste.
          arguments: [disableStutteringCheck]
        - name: context-as-argument
        - name: error-return
        - name: error-naming
        - name: unexported-return
        - name: defer
        - name: atomic
        - name: waitgroup-by-value
  exclusions:
    # *.pb.go
    generated: strict
    presets:
      # `defer file.Close()` after reading, where an error says nothing new.
      - std-error-handling
    rules:
      # A table or a scenario is longest where it is clearest.
      - path: _test\.go
        linters: [funlen, gocyclo, errcheck, contextcheck, exhaustive]

formatters:
  enable:
    - gofmt

run:
  # Those of scripts/env.sh, which this list replaces, and the tests of `make test-cameras`.
  build-tags: [gocv_specific_modules, acceptance]
  # Several checkouts on one machine may be tested at once.
  allow-parallel-runners: true

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
