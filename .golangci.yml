# Rules that no linter can check, such as "no I/O in the core", are in internal/archtest.
version: "2"

run:
  timeout: 40m # in CI it gives way to the tests

issues:
  max-issues-per-linter: 0
  max-same-issues: 0

linters:
  default: none
  enable:
    - bodyclose
    - depguard
    - errcheck
    - errorlint
    - forbidigo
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
    depguard:
      # The layers of the module, from the bottom up. A rule lists the packages of this module that
      # its files may import; a name also allows the packages below it unless it ends in $. Tests
      # may import anything. internal/archtest checks that every package has a rule.
      rules:
        leaves: &layer
          list-mode: lax
          deny: [{pkg: hopwire, desc: "see the layers in .golangci.yml"}]
          files: ["!$test", "${config-path}/internal/{archtest,java/pbe}/**",
            "${config-path}/internal/base/{charset,clip}/**",
            "${config-path}/internal/base/{advice,memlimit,platform,plural,rungroup}/**",
            "${config-path}/internal/base/{progress,stepwise,terminal}/**"]
        parsers:
          <<: *layer
          files: ["!$test", "${config-path}/internal/{domain/selector/xpath,java/properties}/**"]
          allow: [hopwire/internal/base/charset]
        machine:
          <<: *layer
          files: ["!$test", "${config-path}/internal/base/machine/**"]
          allow: [hopwire/internal/base/memlimit, hopwire/internal/base/rungroup]
        primitive:
          <<: *layer
          files: ["!$test", "${config-path}/openwire/primitive/**"]
          allow: [hopwire/internal/base/stepwise]
        leaves-with-advice:
          <<: *layer
          files: ["!$test", "${config-path}/internal/{netio/address,java/jasypt}/**"]
          allow: [hopwire/internal/java/pbe,
            hopwire/internal/base/advice]
        codec:
          <<: *layer
          files: ["!$test", "${config-path}/openwire/**"]
          allow: [hopwire/internal/base/stepwise, hopwire/openwire]
        client:
          <<: *layer
          files: ["!$test", "${config-path}/client/**"]
          allow: [hopwire/internal/base/rungroup, hopwire/internal/netio/address,
            hopwire/internal/netio/tlsconfig$, hopwire/internal/netio/transport, hopwire/openwire]
        tls:
          <<: *layer
          files: ["!$test", "${config-path}/internal/netio/tlsconfig/**"]
          allow: [hopwire/internal/base/clip, hopwire/internal/java/pbe,
            hopwire/internal/base/advice, hopwire/internal/base/plural,
            hopwire/internal/netio/tlsconfig]
        message:
          <<: *layer
          files: ["!$test", "${config-path}/internal/domain/message/**"]
          allow: [hopwire/openwire/primitive]
        looptest:
          <<: *layer
          files: ["!$test", "${config-path}/internal/base/loop/looptest/**"]
          allow: [hopwire/internal/base/loop$]
        values:
          <<: *layer
          files: ["!$test", "${config-path}/internal/base/loop/*.go",
            "${config-path}/internal/domain/{network,policy,selector}/**"]
          allow: [hopwire/internal/base/charset,
            hopwire/internal/domain/message, hopwire/internal/domain/policy,
            hopwire/internal/domain/selector/xpath]
        store:
          <<: *layer
          files: ["!$test", "${config-path}/internal/store/**",
            "!${config-path}/internal/store/replicated/**"]
          allow: [hopwire/internal/base/platform, hopwire/internal/base/rungroup,
            hopwire/internal/base/stepwise, hopwire/internal/domain/message, hopwire/internal/store]
        replicated:
          <<: *layer
          files: ["!$test", "${config-path}/internal/store/replicated/**"]
          allow: [hopwire/internal/base, hopwire/internal/domain/message, hopwire/internal/netio,
            hopwire/internal/store]
        # The core. A broker and its bridges do not import each other: they share package network.
        broker:
          <<: *layer
          files: ["!$test", "${config-path}/internal/broker/**",
            "!${config-path}/internal/broker/network/retained/**"]
          allow: [hopwire/internal/base/clip,
            hopwire/internal/base/advice, hopwire/internal/base/loop,
            hopwire/internal/base/plural, hopwire/internal/broker, hopwire/internal/domain/message,
            hopwire/internal/domain/network, hopwire/internal/domain/policy,
            hopwire/internal/domain/selector, hopwire/internal/store$]
        broker-retained: # it sends messages to peers in the store's encoding
          <<: *layer
          files: ["!$test", "${config-path}/internal/broker/network/retained/**"]
          allow: [hopwire/internal/base/loop, hopwire/internal/broker, hopwire/internal/domain,
            hopwire/internal/store$, hopwire/internal/store/record]
        broker-state-machines:
          <<: *layer
          files: ["!$test", "${config-path}/internal/broker/{audit,event,inflight,lists,queue}/**",
            "${config-path}/internal/broker/{nameindex,recovery,trace,traffic,usage,virtual}/**"]
          allow: [hopwire/internal/base/clip,
            hopwire/internal/base/loop, hopwire/internal/broker/lists,
            hopwire/internal/broker/nameindex, hopwire/internal/broker/queue,
            hopwire/internal/domain/message, hopwire/internal/domain/policy,
            hopwire/internal/domain/selector]
        # The order inside the broker; see internal/broker/doc.go. Each rule denies the next layer
        # to all layers below it.
        broker-below-destinations:
          list-mode: lax
          files: ["!$test", &broker-base
            "${config-path}/internal/broker/{access,cluster,conn,core,journal}/**",
            &network-base "${config-path}/internal/broker/network/{channels,peers}/**"]
          deny: [{pkg: hopwire/internal/broker/dest}, {pkg: hopwire/internal/broker/deadletter}]
        broker-below-clients:
          list-mode: lax
          files: ["!$test", *broker-base, *network-base,
            &network-floods "${config-path}/internal/broker/network/{clientids,roaming}/**",
            &broker-dest "${config-path}/internal/broker/{dest,deadletter,network/groups}/**"]
          deny: [{pkg: hopwire/internal/broker/consumer}, {pkg: hopwire/internal/broker/ingress},
            {pkg: hopwire/internal/broker/txn}]
        broker-below-network:
          list-mode: lax
          files: ["!$test", *broker-base, *network-base, *network-floods, *broker-dest,
            "${config-path}/internal/broker/network/sessions/**",
            &broker-clients "${config-path}/internal/broker/{consumer,ingress,txn}/**"]
          deny: [{pkg: hopwire/internal/broker/advisory},
            {pkg: hopwire/internal/broker/network/virtualqueues},
            {pkg: hopwire/internal/broker/network/inquiry},
            {pkg: hopwire/internal/broker/network/indoubt},
            {pkg: hopwire/internal/broker/network/temps},
            {pkg: hopwire/internal/broker/network/drains},
            {pkg: hopwire/internal/broker/network/topicroutes},
            {pkg: hopwire/internal/broker/network/peering}]
        broker-below-plugins:
          list-mode: lax
          files: ["!$test", *broker-base, *broker-dest, *broker-clients,
            "${config-path}/internal/broker/{advisory,network}/**"]
          deny: [{pkg: hopwire/internal/broker/plugin}, {pkg: hopwire/internal/broker/admin},
            {pkg: hopwire/internal/broker/inspect}]
        bridge:
          <<: *layer
          files: ["!$test", "${config-path}/internal/bridge/**"]
          allow: [hopwire/internal/base/advice, hopwire/internal/base/loop, hopwire/internal/bridge,
            hopwire/internal/broker/nameindex,
            hopwire/internal/domain/message, hopwire/internal/domain/network,
            hopwire/internal/domain/policy, hopwire/internal/domain/selector,
            hopwire/internal/java/properties]
        sockets:
          <<: *layer
          files: ["!$test", "${config-path}/internal/netio/{transport,discovery}/**"]
          allow: [hopwire/internal/base/advice, hopwire/internal/base/loop,
            hopwire/internal/base/platform, hopwire/internal/base/rungroup,
            hopwire/internal/base/stepwise,
            hopwire/internal/domain/message, hopwire/internal/netio/address,
            hopwire/internal/netio/tlsconfig$, github.com/pires/go-proxyproto]
        # A session knows no protocol and no broker.
        session:
          <<: *layer
          files: ["!$test", "${config-path}/internal/netio/session/**"]
          allow: [hopwire/internal/base/loop, hopwire/internal/base/rungroup,
            hopwire/internal/base/stepwise, hopwire/internal/domain/message,
            hopwire/internal/netio/transport]
        wire:
          <<: *layer
          files: ["!$test", "${config-path}/internal/netio/wire/**"]
          allow: [hopwire/internal/base/advice, hopwire/internal/base/loop,
            hopwire/internal/base/rungroup, hopwire/internal/base/stepwise,
            hopwire/internal/domain/message, hopwire/internal/netio/session,
            hopwire/internal/netio/transport, hopwire/internal/netio/wire, hopwire/openwire]
        fronts:
          <<: *layer
          files: ["!$test", "${config-path}/internal/front/**"]
          allow: [hopwire/internal/base/advice, hopwire/internal/base/loop,
            hopwire/internal/base/platform, hopwire/internal/base/rungroup,
            hopwire/internal/base/stepwise, hopwire/internal/broker$, hopwire/internal/broker/conn,
            hopwire/internal/broker/network/sessions, hopwire/internal/domain/message,
            hopwire/internal/domain/network, hopwire/internal/netio/address/iplist,
            hopwire/internal/front, hopwire/internal/netio/session,
            hopwire/internal/netio/tlsconfig$, hopwire/internal/netio/transport,
            hopwire/internal/netio/wire, hopwire/openwire]
        link:
          <<: *layer
          files: ["!$test", "${config-path}/internal/link/**"]
          allow: [hopwire/internal/base/loop, hopwire/internal/base/platform,
            hopwire/internal/base/rungroup, hopwire/internal/bridge,
            hopwire/internal/domain/message, hopwire/internal/netio/address,
            hopwire/internal/netio/session, hopwire/internal/netio/tlsconfig$,
            hopwire/internal/netio/transport, hopwire/internal/netio/wire, hopwire/openwire]
        security:
          <<: *layer
          files: ["!$test", "${config-path}/internal/security/**"]
          allow: [hopwire/internal/base/charset,
            hopwire/internal/base/advice, hopwire/internal/base/loop,
            hopwire/internal/base/rungroup, hopwire/internal/broker,
            hopwire/internal/domain/message, hopwire/internal/domain/policy,
            hopwire/internal/java/jasypt, hopwire/internal/java/properties,
            hopwire/internal/security]
        observers:
          <<: *layer
          files: ["!$test", "${config-path}/internal/manage/**"]
          allow: [hopwire/internal/base/charset, hopwire/internal/base/clip,
            hopwire/client, hopwire/internal/base/advice, hopwire/internal/base/loop,
            hopwire/internal/base/platform, hopwire/internal/base/progress,
            hopwire/internal/base/plural, hopwire/internal/base/rungroup, hopwire/internal/bridge,
            hopwire/internal/base/terminal, hopwire/internal/broker, hopwire/internal/domain/message,
            hopwire/internal/domain/network, hopwire/internal/domain/policy,
            hopwire/internal/front/amqp/codec, hopwire/internal/config/spring,
            hopwire/internal/manage, hopwire/internal/netio/address, hopwire/openwire/primitive]
        jetty:
          <<: *layer
          files: ["!$test", "${config-path}/internal/java/jetty/**"]
          allow: [hopwire/internal/base/charset,
            hopwire/internal/base/advice, hopwire/internal/java/properties]
        # The HTTP server and its views see a broker only through the management model.
        web:
          <<: *layer
          files: ["!$test", "${config-path}/internal/web/*.go", "${config-path}/internal/web/api/**"]
          allow: [hopwire/internal/base/rungroup, hopwire/internal/broker/access,
            hopwire/internal/domain/message, hopwire/internal/domain/policy,
            hopwire/internal/java/jetty, hopwire/internal/manage, hopwire/internal/netio/tlsconfig$,
            hopwire/internal/security/oidc, hopwire/internal/security/throttle, hopwire/internal/web]
        fileserver:
          <<: *layer
          files: ["!$test", "${config-path}/internal/web/fileserver/**"]
          allow: [hopwire/internal/base/platform, hopwire/internal/base/plural]
        monitoring:
          <<: *layer
          files: ["!$test", "${config-path}/internal/web/{classic,jolokia,mbean,metrics}/**"]
          allow: [hopwire/internal/base/charset,
            hopwire/client, hopwire/internal/base/plural, hopwire/internal/bridge$,
            hopwire/internal/domain/message, hopwire/internal/domain/policy,
            hopwire/internal/manage, hopwire/internal/web/mbean, hopwire/openwire/primitive]
        java-remote: # it reads input before a login, and can reach nothing of the broker
          <<: *layer
          files: ["!$test", "${config-path}/internal/java/{jmxremote,rmi,serial}/**"]
          allow: [hopwire/internal/base/charset,
            hopwire/internal/java/properties, hopwire/internal/java/serial,
            hopwire/openwire/primitive]
        jmx:
          <<: *layer
          files: ["!$test", "${config-path}/internal/web/jmx/**"]
          allow: [hopwire/internal/domain/message, hopwire/internal/java/rmi,
            hopwire/internal/java/serial, hopwire/internal/manage, hopwire/internal/web/mbean]
        console:
          <<: *layer
          files: ["!$test", "${config-path}/internal/web/console/**"]
        config:
          <<: *layer
          files: ["!$test", "${config-path}/internal/config/**"]
          allow: [hopwire/internal/base/charset,
            hopwire/internal/base/advice, hopwire/internal/config/,
            hopwire/internal/domain/message, hopwire/internal/domain/policy,
            hopwire/internal/domain/selector, hopwire/internal/java/jasypt,
            hopwire/internal/java/jetty, hopwire/internal/java/properties,
            hopwire/internal/netio/address, hopwire/internal/netio/discovery,
            hopwire/internal/netio/tlsconfig]
        jdbc:
          <<: *layer
          files: ["!$test", "${config-path}/internal/persistence/jdbc/**"]
          allow: [hopwire/internal/config$, hopwire/internal/config/datasource,
            hopwire/internal/netio/tlsconfig]
        # These turn a configuration into the options, stores and fronts of one broker.
        settings:
          <<: *layer
          files: ["!$test", "${config-path}/internal/persistence/*.go",
            "${config-path}/internal/setup/{registry,settings}/**"]
          allow: [hopwire/internal/base/advice, hopwire/internal/base/memlimit,
            hopwire/internal/bridge, hopwire/internal/broker, hopwire/internal/config$,
            hopwire/internal/domain/message, hopwire/internal/domain/policy, hopwire/internal/front,
            hopwire/internal/java/jetty, hopwire/internal/netio/tlsconfig,
            hopwire/internal/netio/transport, hopwire/internal/netio/wire,
            hopwire/internal/persistence, hopwire/internal/persistence/jdbc,
            hopwire/internal/persistence/kahadb, hopwire/internal/security,
            hopwire/internal/setup/registry, hopwire/internal/store]
        kahadb:
          <<: *layer
          files: ["!$test", "${config-path}/internal/persistence/kahadb/**"]
          allow: [hopwire/openwire/primitive,
            hopwire/internal/base/memlimit, hopwire/internal/base/plural,
            hopwire/internal/broker/journal, hopwire/internal/broker/plugin/scheduler,
            hopwire/internal/domain/message, hopwire/internal/domain/policy,
            hopwire/internal/domain/selector, hopwire/internal/netio/wire$,
            hopwire/internal/persistence/kahadb, hopwire/internal/store, hopwire/openwire$]
        backup:
          <<: *layer
          files: ["!$test", "${config-path}/internal/persistence/backup/**"]
          allow: [hopwire/internal/base/plural, hopwire/internal/broker/journal,
            hopwire/internal/domain/message, hopwire/internal/store$, hopwire/internal/store/record]
        check:
          <<: *layer
          files: ["!$test", "${config-path}/internal/setup/{configcheck,topology}/**"]
          allow: [hopwire/internal/base/charset,
            hopwire/internal/base/advice, hopwire/internal/base/platform,
            hopwire/internal/config/datasource, hopwire/internal/config/spring,
            hopwire/internal/config/uri, hopwire/internal/java, hopwire/internal/security/loginconfig,
            hopwire/internal/base/plural, hopwire/internal/broker/access, hopwire/internal/config$,
            hopwire/internal/domain/message, hopwire/internal/domain/network,
            hopwire/internal/domain/policy, hopwire/internal/netio/address,
            hopwire/internal/netio/discovery, hopwire/internal/netio/tlsconfig,
            hopwire/internal/persistence/kahadb, hopwire/internal/security/jaas,
            hopwire/internal/security/oidc,
            hopwire/internal/setup/settings, hopwire/internal/setup/topology,
            hopwire/internal/store/disk]
        # The wiring may import everything except the tools above it.
        wiring:
          list-mode: lax
          files: ["!$test", "${config-path}/*.go", "${config-path}/internal/server/**"]
          deny: [{pkg: hopwire/internal/cli}, {pkg: hopwire/internal/sim}]
        tools:
          list-mode: lax
          files: ["!$test", "${config-path}/internal/{cli,sim}/**", "${config-path}/test/**"]
          deny: [{pkg: hopwire/cmd}]
        test-kit: # small tests use these, and must not link the server through them
          <<: *layer
          files: ["!$test",
            "${config-path}/test/kit/{child,golden,must,need,openwireraw,proxy,rundir,wait}/**"]
          allow: [hopwire/openwire, hopwire/test/kit/must,
            hopwire/test/kit/need, hopwire/test/kit/wait]
        main:
          <<: *layer
          files: ["!$test", "${config-path}/cmd/**"]
          allow: [hopwire/internal/cli$]
    errcheck:
      # Closing something that was only read, or is abandoned anyway, has nothing to report.
      exclude-functions:
        - hopwire/internal/base/terminal.Fprintf  # as those of fmt
        - hopwire/internal/base/terminal.Fprintln
        - (io.Closer).Close
        - (net.Conn).Close
        - (net.Listener).Close
        - (*net.conn).Close
        - (*os.File).Close
        - (*net/http.Server).Close
        - (*hopwire/internal/netio/transport.Conn).Close
        - (*github.com/cockroachdb/pebble/v2.Iterator).Close
        - (*github.com/cockroachdb/pebble/v2.Snapshot).Close
        # Best-effort clean-up.
        - os.Remove
        - os.RemoveAll
        # Tests check the response only where their rule is about it.
        - (*hopwire/internal/broker.testClient).do
        - (*hopwire/internal/broker.testClient).produce
        # There is nowhere to report a failure to print.
        - (*text/tabwriter.Writer).Flush
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
    forbidigo:
      forbid:
        - pattern: ^(fmt\.(Print|Fprint)(f|ln)?|io\.WriteString)$
          msg: commands print through internal/base/terminal, which escapes control characters
    gocritic:
      disabled-checks: [ifElseChain, singleCaseSwitch]
    godot:
      scope: declarations
    godox:
      keywords: [TODO, FIXME, XXX, HACK]
    govet:
      disable-all: true # make lint runs go vet itself, which lacks only these two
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
      - path: ^test/hostile/(lanes|priority)_test\.go$
        linters: [nilerr]

formatters:
  enable: [gofmt, gci]
  settings:
    gci:
      sections: [standard, default, localmodule]
  exclusions:
    generated: strict
