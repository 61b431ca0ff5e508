# What go vet does not say. The import table, sizes, line length and the calls that the core may not
# make are checked by internal/archtest, which can explain itself.
version: "2"

run:
  timeout: 20m # in CI it gives way to the tests
  build-tags: [invariants]

issues:
  max-issues-per-linter: 0
  max-same-issues: 0

linters:
  default: none
  enable:
    - bodyclose
    - errcheck
    - errorlint
    - funlen
    - gocritic
    - godot
    - govet
    - ineffassign
    - misspell
    - modernize
    - nilerr
    - revive
    - sloglint
    - staticcheck
    - unconvert
    - unused
    - usestdlibvars
  settings:
    errcheck:
      # Closing what was only read, or is given up anyway, has nothing to report.
      exclude-functions:
        - hopwire/internal/terminal.Fprintf  # as those of fmt
        - hopwire/internal/terminal.Fprintln
        - (io.Closer).Close
        - (net.Conn).Close
        - (net.Listener).Close
        - (*net.conn).Close
        - (*os.File).Close
        - (*net/http.Server).Close
        - (*hopwire/internal/transport.Conn).Close
        - (*github.com/cockroachdb/pebble/v2.Iterator).Close
        - (*github.com/cockroachdb/pebble/v2.Snapshot).Close
        # What is not there, or in use by another, stays as it is.
        - os.Remove
        - os.RemoveAll
        # A test looks at what a guest was answered where its rule is about the answer.
        - (*hopwire/internal/broker.guest).do
        - (*hopwire/internal/broker.guest).produce
        # As with fmt.Fprint: nobody is left to be told.
        - (*text/tabwriter.Writer).Flush
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
    funlen:
      # internal/archtest counts 70 lines, and 100 where a function is one switch over a protocol.
      lines: 100
      statements: -1
    gocritic:
      disabled-checks: [ifElseChain, singleCaseSwitch]
    godot:
      scope: declarations
    govet:
      enable: [nilness, unusedwrite]
    misspell:
      ignore-rules: [mosquitto]
    revive:
      rules:
        - name: blank-imports
        - name: context-as-argument
        - name: dot-imports
        - name: error-return
        - name: error-strings
        - name: errorf
        # message.MessageID, message.MessageAck, ...: ActiveMQ's words stay whole.
        - name: exported
          arguments: [disableStutteringCheck]
        - name: increment-decrement
        - name: package-comments
        - name: range
        - name: receiver-naming
        - name: redefines-builtin-id
        - name: superfluous-else
        - name: time-naming
        - name: unreachable-code
    sloglint:
      no-mixed-args: true
  exclusions:
    generated: strict
    rules:
      - path: (_test\.go$|^test/)
        linters: [errcheck]
        source: "defer "
      # The clients there work until their broker is killed under them: an error is their end.
      - path: ^test/hostile/lanes_test\.go$
        linters: [nilerr]

formatters:
  enable: [gofmt, gci]
  settings:
    gci:
      sections: [standard, default, localmodule]
  exclusions:
    generated: strict
