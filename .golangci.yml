# Rules that no linter can check, such as "no I/O in the core", are in internal/archtest.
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
    - forbidigo
    - funlen
    - gocritic
    - godot
    - godox
    - govet
    - ineffassign
    - lll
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
      # Closing something that was only read, or is abandoned anyway, has nothing to report.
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
        # Best-effort clean-up.
        - os.Remove
        - os.RemoveAll
        # Tests check the response only where their rule is about it.
        - (*hopwire/internal/broker.guest).do
        - (*hopwire/internal/broker.guest).produce
        # There is nowhere to report a failure to print.
        - (*text/tabwriter.Writer).Flush
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
    forbidigo:
      forbid:
        - pattern: ^(fmt\.(Print|Fprint)(f|ln)?|io\.WriteString)$
          msg: commands print through internal/terminal, which escapes control characters
    funlen:
      lines: 68 # 70 with the signature and the closing brace
      statements: -1
      ignore-comments: false
    gocritic:
      disabled-checks: [ifElseChain, singleCaseSwitch]
    godot:
      scope: declarations
    godox:
      keywords: [TODO, FIXME, XXX, HACK]
    govet:
      enable: [nilness, unusedwrite]
    lll:
      line-length: 100
      tab-width: 1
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
      - path-except: ^internal/cli/
        linters: [forbidigo]
      - path: _test\.go$
        linters: [forbidigo]
      - path: (_test\.go$|^test/)
        linters: [errcheck]
        source: "defer "
      # These clients run until their broker is killed, so an error is their normal end.
      - path: ^test/hostile/lanes_test\.go$
        linters: [nilerr]

formatters:
  enable: [gofmt, gci]
  settings:
    gci:
      sections: [standard, default, localmodule]
  exclusions:
    generated: strict
