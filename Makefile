# "make help" lists the main targets, and CONTRIBUTING.md all of them.
cache := $(or $(HOPWIRE_CACHE),$(or $(XDG_CACHE_HOME),$(HOME)/.cache)/hopwire)

# Each package with tests is in one of unit, scripted and system, so a new one cannot be forgotten.
# The slowest come first, so that the rest runs beside them.
listed   = $(patsubst hopwire%,.%,$(shell go list -f '{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}' ./...))
# The first use keeps the result, so that go list runs once.
tested   = $(eval tested := $(listed))$(tested)
# $(call below,DIRS) selects the packages in these directories, and those below them.
below    = $(filter $(foreach dir,$(1),./$(dir) ./$(dir)/%),$(tested))
# $(call first,SOME,ALL) moves some packages to the front.
first    = $(1) $(filter-out $(1),$(2))
unit     = $(call first,./internal/store/disk ./internal/cli ./client ./test/mesh,$(filter-out ./test/%,$(tested)))
scripted = $(call below,$(addprefix test/,mainjob network compat released docs kit))
system   = $(call first,./test/interop ./test/hostile,$(filter-out $(unit) $(scripted),$(tested)))

# The core packages are those whose tests link no store library and configure no whole broker. The
# quick ones add the simulation. The other packages of unit and scripted are slow to link or to run.
large    = "github.com/cockroachdb/pebble/v2" "github.com/jackc/pgx/v5" "hopwire/test/interop/broker" \
	"hopwire/internal/setup/settings"
linkers  = $(patsubst hopwire%.test,.%,$(shell go list -test \
	-f '{{range .Deps}}{{if eq . $(large)}}{{$$.ImportPath}} {{end}}{{end}}' ./...))
core     = $(call first,./internal/broker,$(filter-out $(linkers),$(unit) $(scripted)))
# CI empties this list, because test-unraced plays the same seeds and more.
HOPWIRE_SEEDED ?= ./internal/sim ./internal/sim/compare
quick    = $(core) $(HOPWIRE_SEEDED) ./test/network
slow     = $(filter-out $(core) ./test/network ./test/mainjob,$(unit) $(scripted))

# The tests of these packages call the code from one goroutine, so the race detector could find
# nothing there. It sees that code in the tests of the server and in test/mesh.
sequential = $(call below,openwire $(addprefix internal/,archtest bridge broker config domain java sim \
	base/advice base/plural base/progress base/terminal front/amqp/mapping manage/export manage/search \
	netio/address persistence/jdbc security/loginconfig setup/settings setup/topology \
	store/disk/integrity store/record)) ./internal/persistence/kahadb
raced      = $(filter-out $(sequential),$(unit))

slowmark = need.Slow[(]
idlemark = need.Idle[(]
soakmark = need.(Soak|Soaks|SoakTime|Reference)[(]
# The signs of a test that race skips, shortens or allows more time.
unraced  = (need.Long|testing.Short|wait.CPULimit)[(]|^//go:build .*race

# A higher GOGC saves the compiler and the linker a tenth of their time. CI has the memory to save
# another fifth.
toolgc = $(if $(CI),GOGC=off GOMEMLIMIT=2GiB,GOGC=400)
# Only CI records the time of each package, because -exec switches Go's test cache off.
gotest = HOPWIRE_STEP=$@ go test -toolexec 'env $(toolgc)' \
	$(if $(HOPWIRE_TIMES),-exec "'$(CURDIR)/scripts/run-test.sh'")
# Many tests wait, so two packages run on each core; in CI the other steps fill the cores. A random
# order switches the cache off too.
order = $(if $(CI),-shuffle on,-p $$((2 * $$(getconf _NPROCESSORS_ONLN))))
assertions = -ldflags=-X=hopwire/internal/store/disk.assertions=on
# $(call marked,PATTERN,PACKAGES,FLAGS,OPTIONS) runs the tests of these packages that have a matching
# line. FLAGS are for go test, and OPTIONS for the script.
marked = set -f; tests=$$(scripts/marked-tests.sh $(4) '$(1)' $(2)) && $(gotest) $(3) $$tests

slowflags  = $(assertions) -timeout 30m -count 1 $(order)
slowmarked = $(call marked,$(slowmark),$(filter-out $(slow),$(unit) $(scripted)),-timeout 20m -count 1)

# The profile that guides the compiler in releases. Benchmarks and the full soak use it too.
pgo = cmd/hopwire/release.pgo

.PHONY: help build install dist site test test-core test-slow test-unraced test-system test-timed test-all \
	race lint api compat console lint-console fmt vuln fuzz sim searches pairings mutants interop unittests soak \
	soak-short ageing failover devices platforms deps

ldflags = -ldflags "-w -X hopwire/internal/cli.releaseCommit=$$(git rev-parse HEAD 2>/dev/null)"

build:
	$(toolgc) go build -o bin/ $(ldflags) ./cmd/...

install:
	$(toolgc) go install $(ldflags) ./cmd/hopwire

help:
	@echo 'make build      the binary, into bin/; make install puts it into ~/go/bin'
	@echo 'make test       the quick tests, which need only Go'
	@echo 'make deps       installs what the other tests and the linters need; as root on Debian'
	@echo 'make lint       the linters, and the check of the exported API'
	@echo 'make test-all   every test but the long runs'
	@echo 'make dist       archives, packages, images and the site of the manual, into out/dist'
	@echo
	@echo 'CONTRIBUTING.md has the other targets. The measurements are in scripts/measure.mk.'

site:
	scripts/site.sh out/site
	@echo 'open out/site/index.html'

# TARGETS is a list such as "linux/amd64 darwin/arm64". The default is all of them.
dist:
	rm -rf out/dist
	HOPWIRE_PGO=$(pgo) scripts/dist.sh out/dist $(TARGETS)

# These targets share their flags, so that they compile each package once. Lint runs go vet. Only a
# debugger reads DWARF, which takes an eighth of the compiler's time.
busy = test test-core test-slow test-unraced test-system
shared = $(busy) build install test-timed soak-short ageing interop sim searches fuzz lint api compat
$(shared): export CGO_ENABLED = 0
$(shared) race: export GOFLAGS += -trimpath -vet=off -gcflags=all=-dwarf=false
$(busy) race: export HOPWIRE_BUSY = 1
test test-core: export HOPWIRE_QUICK = 1

# Tests that may run the built binary have -count 1, because the cache does not track its sources.
test:
	@go run ./test/kit/need/missing
	@$(gotest) -timeout 20m $(order) $(quick) && $(gotest) -timeout 20m -count 1 ./test/mainjob || \
		{ echo 'FAILED: see the lines with FAIL above.'; exit 1; }
	@echo 'PASSED: all quick tests. make test-all also runs the slow tests and the system tests.'

test-core:
	@$(gotest) -timeout 20m $(order) $(core)

# These three run everything that test leaves out.
test-slow:
	@$(gotest) $(slowflags) $(slow)
	@$(slowmarked)

test-system:
	@$(gotest) -timeout 40m -count 1 $(system)

test-timed:
	@$(call marked,$(idlemark),$(tested),-p 1 -timeout 20m -count 1)

test-all: test test-slow test-system test-timed

# The tag spares compiling Pebble's zstd in C, which no store selects.
race:
	@GORACE=atexit_sleep_ms=0 $(gotest) -race -tags pebblegozstd \
		$(assertions) -short -shuffle on -timeout 30m $(raced)

# This is test-slow without the tests that race has run in full. Of the SQL store's tests, race
# leaves out only those on MySQL.
test-unraced:
	@$(call marked,$(unraced),$(filter $(raced),$(slow)),$(slowflags) -skip '/^postgresql$$',-users)
	@$(gotest) $(slowflags) $(filter-out $(raced),$(slow))
	@$(slowmarked)

lint: api lint-console
	@test -z "$$(gofmt -l .)" || { echo "run gofmt -w on:"; gofmt -l .; exit 1; }
	go -C tools/actionlint tool actionlint
	$(toolgc) go vet ./...
	$(cache)/bin/golangci-lint run ./...
	@# The files for other systems, with the linters that need no compilation.
	GOOS=windows $(cache)/bin/golangci-lint run --build-tags race --enable-only depguard,godox,lll ./...

# Compares the exported API with that of each release, after testing the tool that does so.
api:
	go -C tools/apicheck test .
	go -C tools/apicheck run .

# Plays the scripts of the last two releases, as test-slow does too. WHOLE=1 adds the last release's
# tests with real clients, against this tree's binary.
compat: $(if $(WHOLE),build)
	go test -C test/compat -count 1 -timeout 0 $(if $(WHOLE),-binary '$(CURDIR)/bin/hopwire') $(FLAGS)

# Rebuilds the committed files of the web console, after its types of the API.
console:
	go test ./internal/web/console -run OpenAPI -update
	npm --prefix console run --silent format
	npm --prefix console run --silent build

# The type check and the linter, and whether the committed files are what the sources build.
lint-console:
	@test -d console/node_modules || { echo "run: npm --prefix console ci"; exit 1; }
	npm --prefix console run --silent lint
	rm -rf out/console
	npm --prefix console run --silent build -- --outDir ../out/console --logLevel warn
	@diff -rq out/console internal/web/console/dist || { echo "run: make console"; exit 1; }

fmt:
	$(cache)/bin/golangci-lint fmt ./...

vuln:
	scripts/vuln.sh

# TIME is for each fuzz function. FUZZ selects some by a part of their directory or name.
fuzz:
	@scripts/fuzz.sh $(or $(TIME),1m) '$(FUZZ)'

# These packages have generators of their own, which also obey HOPWIRE_SEEDS.
generated = ./test/network ./test/routing

# SEEDS is a number or a range: 20000, 20001-40000.
sim:
	HOPWIRE_SEEDS=$(or $(SEEDS),20000) go test -count 1 -timeout 0 ./internal/sim/... $(generated)

# All generators, at the seeds of this release. scripts/searches.sh explains FIRST and PERCENT.
searches:
	@FIRST='$(FIRST)' PERCENT='$(PERCENT)' scripts/searches.sh

pairings:
	HOPWIRE_SOAK=1 go test -count 1 -v -timeout 0 -parallel 6 ./test/pairings

mutants:
	HOPWIRE_SOAK=1 go test -count 1 -v -timeout 0 ./test/mutants -update

interop:
	go test -count 1 -timeout 30m ./test/mainjob ./test/interop/...

# CLASS selects the classes whose names match it. FLAGS are those of the test, such as -update.
# Most of these tests only wait, so many run at once: docs/contributing/activemq-tests.md.
unittests: jars = $(or $(HOPWIRE_CACHE),$(or $(XDG_CACHE_HOME),$(HOME)/.cache)/hopwire)/unittests
unittests:
	rm -rf '$(jars)'
	mvn -q -B -f test/jars/unittests/pom.xml dependency:copy-dependencies -DoutputDirectory='$(jars)'
	ACTIVEMQ_TEST_JARS='$(jars)' go test -count 1 -v -timeout 0 -parallel 8 ./test/interop/unittests \
		-run 'OwnTests/($(CLASS))' $(FLAGS)

# STORE is postgresql, mysql or replicated. FAULT selects the faults whose names contain a text, such as "kill".
failover:
	HOPWIRE_SOAK=1 go test -count 1 -v -timeout 0 -run 'NoConfirmedMessage/$(STORE)' ./test/failover \
		-rounds $(or $(ROUNDS),0) -fault '$(FAULT)'

# CASE is one, mesh or group. FLAGS are those of test/ageing, such as -profiles.
ageing:
	HOPWIRE_SOAK=1 go test -C test/ageing -count 1 -v -timeout 0 -run 'DoNotAge/$(CASE)' $(FLAGS)
	$(if $(CASE),,HOPWIRE_SOAK=1 go test -count 1 -v -timeout 0 ./test/ageing -run PlantedLeak)
	$(if $(CASE),,HOPWIRE_SOAK=1 go test -count 1 -v -timeout 0 ./internal/sim -run AfterAYear)

# FLAGS are those of test/devices, such as -seed.
devices:
	HOPWIRE_SOAK=1 go test -C test/devices -count 1 -v -timeout 0 -run BehindHAProxy \
		-devices $(or $(DEVICES),1000) -kills $(or $(KILLS),6) $(FLAGS)

# CASE selects tests by a part of their name, such as NFS. DIST names a directory that make dist has
# written; without it, the artifacts are built first.
platforms:
	scripts/platforms.sh
	$(if $(DIST),,$(MAKE) dist TARGETS="linux/amd64 linux/arm64 windows/amd64")
	go test -C test/platforms -count 1 -v -timeout 0 -run '$(CASE)' \
		-dist '$(abspath $(or $(DIST),out/dist))' $(FLAGS)

soak: export HOPWIRE_PGO ?= $(pgo)
soak: export HOPWIRE_SOAK = 1
soak: export HOPWIRE_SOAK_TIME = $(or $(TIME),30m)
soak:
	HOPWIRE_BUSY=1 go test -count 1 -timeout 0 ./...
	@$(call marked,$(idlemark),$(tested),-count 1 -p 1 -timeout 0)
	$(MAKE) searches PERCENT=$(or $(PERCENT),1000)

# The longest packages come first. test/devices waits ten minutes for a default timeout.
soaked    = $(call first,./test/interop ./test/devices ./test/failover,$(tested))
soakflags = -count 1 -timeout 2h $(FLAGS)

soak-short: export HOPWIRE_SOAK = 1
soak-short: export HOPWIRE_SOAK_SHORT = 1
soak-short: export HOPWIRE_SOAK_TIME = $(or $(TIME),1m)
soak-short: export HOPWIRE_PGO = off
soak-short: export HOPWIRE_TOOLCHAIN = local
soak-short:
	@status=0; \
	(export HOPWIRE_BUSY=1; $(call marked,$(soakmark),$(soaked),-p 3 $(soakflags),-users)) || status=1; \
	$(call marked,$(soakmark),$(tested),-p 1 $(soakflags),-users -and '$(idlemark)') && exit $$status

deps:
	scripts/deps.sh

include scripts/measure.mk
