# The measurements, which the Makefile includes. docs/contributing/measuring.md has their options.

.PHONY: profile bench bench-manual bench-patterns bench-peers bench-stored bench-chart bench-micro \
	bench-mesh bench-requests scale deps-bench

micro = $(sort $(dir $(shell grep -rl --include='*_test.go' '^func Benchmark' ./openwire ./internal)))

# $(call measure,TABLE,FLAGS) tells each measurement as it is made, then the table, which stays in out/.
measure = mkdir -p out && HOPWIRE_PGO=$(or $(HOPWIRE_PGO),$(pgo)) \
	go test -C test/bench -v -timeout 0 -run '^TestMeasure$(1)$$' -out '$(CURDIR)/$(table)' \
	-rounds $(or $(ROUNDS),$(rounds.$(TABLE)),1) -measure $(or $(MEASURE),1s) $(2) && echo && cat $(table)
table = out/$(or $(OUT),$@$(TABLE:%=-%)).md

# Renews the CPU profile with which releases and benchmarks are compiled.
profile:
	rm -rf out/profiles && mkdir -p out/profiles
	CGO_ENABLED=0 go build -trimpath -tags profile -o out/hopwire ./cmd/hopwire
	HOPWIRE_PROFILES=$(CURDIR)/out/profiles HOPWIRE_PGO=off \
		$(MAKE) bench BASE=out/hopwire MEASURE=4s OUT=profile ROWS=1,5,9,11,13,20,40,50,60,63
	cd out && go tool pprof -proto -symbolize=none hopwire profiles/* >release.pgo
	mv out/release.pgo $(pgo)

# The tables of make bench TABLE=NAME, each with the end of its test's name and that test's flags.
table.           = Targets -rows '$(ROWS)' -backlog $(or $(BACKLOG),100000)
table.backlog    = Targets -rows backlog -backlog $(or $(BACKLOG),1000000)
table.duplicates = DuplicateWindow
table.floor      = Floor
table.ids        = ManyIDs -backlog $(or $(BACKLOG),10000000)
table.jmx        = JMX
table.kept       = ManyKept -backlog $(or $(BACKLOG),10000000)
table.relay      = Relay
table.scaling    = Scaling -rows '$(ROWS)'
table.spans      = Spans
rounds.duplicates = 20
rounds.floor      = 5
rounds.ids        = 10
rounds.spans      = 40
chosen = $(or $(table.$(TABLE)),$(error there is no TABLE=$(TABLE); see docs/contributing/measuring.md))

# BASE names another hopwire binary, which then stands in ActiveMQ's place.
bench: export HOPWIRE_BASE = $(abspath $(BASE))
bench:
	@$(call measure,$(firstword $(chosen)),$(wordlist 2,$(words $(chosen)),$(chosen)))
	$(if $(filter backlog,$(TABLE)),BACKLOG=$(or $(BACKLOG),1000000) go test -count 1 -v -run Backlog -timeout 20m ./test/hostile)

# The CPU time and the pauses of each command, route and MBean. ROWS is a pattern of their names.
bench-requests:
	@mkdir -p out && go test ./test/costs -v -timeout 0 -run Measure -out '$(CURDIR)/$(table)' \
		-rows '$(ROWS)' && cat $(table)

# The figures of docs/reference/benchmarks.md. Rows 1 and 9 are last, because that step fails if a
# peer syncs less often than it confirms.
bench-manual: ROUNDS ?= 5
bench-manual:
	$(MAKE) bench ROUNDS=$(ROUNDS) ROWS=5,6,7,10,11,mixed,16,17,18,20,41,51,63
	$(MAKE) bench TABLE=floor ROUNDS=$(ROUNDS)
	$(MAKE) bench-peers ROUNDS=$(ROUNDS) ROWS=1,9 PEERS=activemq,artemis,nats,jetstream
	cat out/bench.md out/bench-floor.md out/bench-peers.md >out/$@.md

# Measures how many machines' load a mesh carries, and draws out/bench-mesh.svg. ROWS selects sizes
# and loads, as in 12,mix. PEERS=none leaves ActiveMQ out. DOCS=1 renews the benchmarks page.
bench-mesh: export HOPWIRE_BASE = $(abspath $(BASE))
bench-mesh:
	@$(call measure,Mesh,-rows '$(ROWS)' -peers '$(PEERS)' $(if $(DOCS),-docs '$(CURDIR)/docs'))

# Draws the charts in docs/images from the tables of docs/reference/benchmarks.md.
bench-chart:
	go test -C test/bench -run '^TestTheCharts' -count 1 -chart

# PEERS selects the columns, such as "nats,artemis". BASE names another hopwire binary, which gets one too.
# ROWS=protocols compares Hopwire's protocols with core NATS and with each other.
# ROWS=replicated, or some of 80 to 84, compares groups of three; BACKLOG is for its rows 82 to 84.
bench-peers: export HOPWIRE_BASE = $(abspath $(BASE))
bench-peers:
	@$(call measure,Peers,-rows '$(ROWS)' -peers '$(PEERS)' -backlog $(or $(BACKLOG),1000000))

# What JMS applications commonly do, beside ActiveMQ 6 and Artemis. ROWS selects patterns, such as
# "xa,pick". SETUPS selects among one, group and mesh, which run the files of hopwire init --hosts, and
# plain and bridge, which are one broker and two without TLS or logins. The peers run in the first setup:
# ActiveMQ in one, plain or bridge, and Artemis in plain. PEERS and BASE are as for bench-peers.
bench-patterns: export HOPWIRE_BASE = $(abspath $(BASE))
bench-patterns: SETUPS ?= one,plain,group,mesh
bench-patterns: ROUNDS ?= 3
bench-patterns: MEASURE ?= 5s
bench-patterns:
	@$(call measure,Patterns,-rows '$(ROWS)' -peers '$(PEERS)' -setups '$(SETUPS)')

# PEERS selects among activemq and artemis. BACKLOG=10000000 makes the backlogs of large bodies 20 GB.
# Row 92 needs PEERS=none, because ActiveMQ runs out of memory.
bench-stored: export HOPWIRE_BASE = $(abspath $(BASE))
bench-stored: MEASURE ?= 60s
bench-stored:
	@$(call measure,Stored,-rows '$(ROWS)' -peers '$(PEERS)' -backlog $(or $(BACKLOG),1000000))

# BASE names a copy of an earlier out/bench-micro.txt to compare with.
bench-micro:
	@mkdir -p out
	go test -p 1 -timeout 0 -run '^$$' -bench '$(or $(BENCH),.)' -benchmem -benchtime $(or $(MEASURE),200ms) \
		-count $(or $(ROUNDS),6) $(or $(PACKAGES),$(micro)) >out/$@.txt || { cat out/$@.txt; exit 1; }
	$(cache)/bin/benchstat $(BASE) out/$@.txt

# The cases of make scale CASE=NAME, written like the tables. FLAGS are those of test/scale, such as -stay.
case.shops   = Shops -spokes $(or $(SPOKES),1000)
case.fleet   = Fleet -devices $(or $(DEVICES),15000)
case.clients = RoamingClients -clients $(or $(CLIENTS),15000)
case.sizing  = OneBroker
case = $(or $(case.$(1)),$(error there is no CASE=$(1); see test/scale/doc.go))

scale:
	$(foreach name,$(or $(CASE),shops fleet clients),HOPWIRE_SOAK=1 go test -C test/scale -v -timeout 0 \
		-run '^TestMeasure$(firstword $(call case,$(name)))$$' $(wordlist 2,3,$(call case,$(name))) $(FLAGS) &&) true

deps-bench:
	scripts/deps.sh bench
