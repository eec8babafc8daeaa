# golangci-lint v2. `make fmt` runs its formatters; `make lint` and `make check` check them and run its linters.
# There are few linters, each for a fault that we would really make.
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
    # A context replaced half-way down no longer aborts; code that detaches on purpose says so with nolint.
    - contextcheck
    # A nolint without its linter and reason hides the next fault on the same line.
    - nolintlint
    # Verdicts, reasons and states are switched on everywhere: a new one must be thought about at each place.
    - exhaustive
    # Read by people whose first language is not English; a misspelt word is not found by search.
    - misspell
    # Functions of at most 80 lines. A longer function is better than a packed one.
    - funlen
    - gocyclo
    # golines cannot break every line.
    - lll
    # The architecture: see the rules below.
    - depguard
    # A package says what it does and must not know, exported names say units, shapes and errors.
    - revive
  settings:
    # Change these rules only together with docs/adr/0001. Tests and their helper packages may import what they need.
    depguard:
      rules:
        # The domain types and rules need only the standard library, a YAML parser and a decoder of text.
        domain:
          files:
            - "${base-path}/inspection/**"
            - "!$test"
            - "!**/*test/*.go"
          allow:
            - $gostd
            - github.com/assay-vision/assay/inspection
            - go.yaml.in/yaml/v3
            - golang.org/x/text
          deny:
            - pkg: database/sql
            - pkg: net/http
        # The public packages do not depend on the service.
        public:
          files:
            - "${base-path}/cluster/**"
            - "${base-path}/inference/**"
            - "${base-path}/models/**"
            - "${base-path}/proto/**"
            - "!$test"
            - "!**/*test/*.go"
          deny:
            - pkg: github.com/assay-vision/assay/internal
            - pkg: github.com/assay-vision/assay/clients
        # Inference does not know that other nodes exist.
        inference:
          files:
            - "${base-path}/inference/**"
            - "${base-path}/models/**"
            - "!$test"
            - "!**/*test/*.go"
          deny:
            - pkg: github.com/assay-vision/assay/cluster
            - pkg: github.com/assay-vision/assay/proto
        # The primitives of vision are pure Go, and know nothing of their callers.
        vision:
          files:
            - "${base-path}/inference/vision/**"
            - "!$test"
          allow:
            - $gostd
            - github.com/assay-vision/assay/inspection$
            - gonum.org/v1/gonum
        # The cluster runs no model.
        cluster:
          files:
            - "${base-path}/cluster/**"
            - "!$test"
            - "!**/*test/*.go"
          deny:
            - pkg: github.com/assay-vision/assay/inference
            - pkg: github.com/assay-vision/assay/models
        # These packages get the engine and the store as interfaces.
        pipeline:
          files:
            - "${base-path}/internal/pipeline/**"
            - "${base-path}/internal/line/**"
            - "${base-path}/internal/access/**"
            - "!$test"
            - "!**/*test/*.go"
          deny:
            - pkg: github.com/assay-vision/assay/cluster
            - pkg: github.com/assay-vision/assay/inference
            - pkg: github.com/assay-vision/assay/internal/server
            - pkg: github.com/assay-vision/assay/internal/store
            - pkg: github.com/assay-vision/assay/internal/postgres
            - pkg: github.com/assay-vision/assay/internal/bucket
        # The handlers get their dependencies as interfaces. Features mount themselves.
        server:
          files:
            - "${base-path}/internal/server/**"
            - "!$test"
            - "!**/*test/*.go"
          deny:
            - pkg: github.com/assay-vision/assay/cluster
            - pkg: github.com/assay-vision/assay/inference$
            - pkg: github.com/assay-vision/assay/internal/pipeline
            - pkg: github.com/assay-vision/assay/internal/quality
            - pkg: github.com/assay-vision/assay/internal/report
            - pkg: github.com/assay-vision/assay/internal/teach
            - pkg: github.com/assay-vision/assay/internal/editor
            - pkg: github.com/assay-vision/assay/internal/store
            - pkg: github.com/assay-vision/assay/internal/postgres
            - pkg: github.com/assay-vision/assay/internal/bucket
        # The camera side needs no C library, and sees a node only through its API.
        camera:
          files:
            - "${base-path}/clients/**"
            - "${base-path}/internal/capture/**"
            - "${base-path}/internal/cli/**"
            - "${base-path}/cmd/assay/**"
            - "!$test"
            - "!**/*test/*.go"
          # The command line checks a recipe before it sends it, so it knows the kinds of tool.
          list-mode: lax
          allow:
            - github.com/assay-vision/assay/inference/tools$
          deny:
            - pkg: github.com/assay-vision/assay/inference
            - pkg: github.com/assay-vision/assay/internal/node
            - pkg: github.com/assay-vision/assay/internal/server
            - pkg: github.com/assay-vision/assay/internal/store
            - pkg: github.com/assay-vision/assay/internal/postgres
            - pkg: github.com/assay-vision/assay/internal/bucket
        # The interlock gets its facts from others, and knows no store and no protocol.
        interlock:
          files:
            - "${base-path}/internal/interlock/*.go"
            - "!$test"
          allow:
            - $gostd
            - github.com/assay-vision/assay/inspection
        # Only tests may declare the interlock's facts clear without looking.
        interlocktest:
          files:
            - "$all"
            - "!$test"
            - "!**/*test/*.go"
          deny:
            - pkg: github.com/assay-vision/assay/internal/interlock/interlocktest
        # Teaching builds on the quality tools, and those build on the plant's configuration.
        plant:
          files:
            - "${base-path}/internal/plant/**"
            - "!$test"
          deny:
            - pkg: github.com/assay-vision/assay/internal/quality
            - pkg: github.com/assay-vision/assay/internal/teach
            - pkg: github.com/assay-vision/assay/internal/editor
        # See the rule above.
        quality:
          files:
            - "${base-path}/internal/quality/**"
            - "!$test"
          deny:
            - pkg: github.com/assay-vision/assay/internal/teach
            - pkg: github.com/assay-vision/assay/internal/editor
        # OpenCV has one home.
        opencv:
          files:
            - "$all"
            - "!${base-path}/inference/imaging/**"
            - "!$test"
            - "!**/*test/*.go"
          deny:
            - pkg: gocv.io/x/gocv
        # ONNX Runtime has one home.
        onnxruntime:
          files:
            - "$all"
            - "!${base-path}/inference/ort/**"
            - "!${base-path}/benchmarks/raw/**"
            - "!$test"
            - "!**/*test/*.go"
          deny:
            - pkg: github.com/yalue/onnxruntime_go
        # The libraries are siblings, and the code that they share knows neither of them.
        libraries:
          files:
            - "${base-path}/inference/hardware/**"
            - "${base-path}/inference/openvino/**"
            - "${base-path}/inference/ort/**"
            - "${base-path}/inference/session/**"
            - "!$test"
          deny:
            - pkg: github.com/assay-vision/assay/inference/openvino
            - pkg: github.com/assay-vision/assay/inference/ort$
            - pkg: github.com/assay-vision/assay/inference/runtimes
        # memberlist has one home.
        memberlist:
          files:
            - "$all"
            - "!${base-path}/cluster/**"
            - "!$test"
            - "!**/*test/*.go"
          deny:
            - pkg: github.com/hashicorp/memberlist
        # SQL stands in the store, and in the store*.go files of a feature.
        sql:
          files:
            - "$all"
            - "!${base-path}/internal/**/store*.go"
            - "!${base-path}/internal/store/**"
            - "!${base-path}/internal/postgres/**"
            - "!${base-path}/internal/datadir/**"
            - "!${base-path}/internal/sim/pgserver/**"
            - "!$test"
            - "!**/*test/*.go"
          deny:
            - pkg: database/sql
            - pkg: github.com/jackc/pgx
            - pkg: modernc.org/sqlite
    lll:
      line-length: 160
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
      lines: 80
      statements: -1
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
      - path: test/[^/]*\.go$
        linters: [funlen]
      - path: _test\.go
        linters: [funlen, gocyclo, errcheck, contextcheck, exhaustive]
      # A column is a name beside its value, and a scanner has one field. Keys would only hide that.
      - linters: [govet]
        text: 'store\.\w*(Column|Statement) struct literal uses unkeyed fields'
      # These names are cgo's own.
      - path: ^internal/line/opcua/open62541/
        linters: [staticcheck]
        text: 'ST1003.* _+cgo'
      # A transaction carries its context.
      - path: ^internal/((plant|quality|report)/.*|editor)/store\w*\.go
        linters: [contextcheck]
      # A plant carries its context, as a test does.
      - path: ^test/chaos/
        linters: [contextcheck]

formatters:
  enable:
    - gofumpt
    - golines
  settings:
    golines:
      max-len: 120
      tab-len: 4
      reformat-tags: false

run:
  # Those of scripts/env.sh, which this list replaces, and the tests of `make test SUITE=cameras`.
  build-tags: [gocv_specific_modules, acceptance, opcua]
  # Several checkouts on one machine may be tested at once.
  allow-parallel-runners: true

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
