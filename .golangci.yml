version: "2"
run:
  # These tags add the tests that go test ./... leaves out. The simulations accept the tag lint in place of synctests,
  # because synctests also changes franz-go, so that all its users would be compiled and analysed a second time.
  build-tags: [cluster, interop, lint, years]
linters:
  default: standard
  enable:
    - bodyclose
    - copyloopvar
    - errorlint
    - gocritic
    - misspell
    - nilerr
    - revive
    - unconvert
    - unparam
    - usestdlibvars
    - wastedassign
  settings:
    errcheck:
      exclude-functions:
        - (io.Closer).Close
        - fmt.Fprintf
        - fmt.Fprintln
        - fmt.Fprint
    gocritic:
      disabled-checks: [ifElseChain, singleCaseSwitch, elseif]
    staticcheck:
      dot-import-whitelist: [gregor/interop/goclients/verbs]
      checks:
        - all
        - -ST1000 # revive's package-comments says it
        - -ST1003
        - -ST1016
        - -ST1020
        - -ST1021
        - -ST1022
        - -QF1001 # "not both" is often said best as !(a && b)
    revive:
      rules:
        - name: blank-imports
        - name: context-as-argument
        - name: error-naming
        - name: error-return
        - name: increment-decrement
        - name: package-comments
        - name: range
        - name: receiver-naming
        - name: redefines-builtin-id
        - name: superfluous-else
        - name: unreachable-code
  exclusions:
    generated: lax
    presets: [std-error-handling]
    rules:
      - path: _test\.go
        linters: [errcheck, unparam]
      - path: _test\.go # a test may want the very error, not one that wraps it
        linters: [errorlint]
      # A function literal often has the results that its use requires, such as a table's or the enclosing function's.
      - text: '\$\d+ - result \d+ .* is always nil'
        linters: [unparam]
      # These methods implement a generic interface, which the linter does not see.
      - path: ^streams/
        text: '\)\.queried is unused'
      # The sentences are Kafka's own tools' and broker's; scripts read them.
      - path: ^internal/(cli/kafka|client|config)/
        text: ST1005
issues:
  max-issues-per-linter: 0
  max-same-issues: 0
