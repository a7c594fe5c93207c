# connectd: see README.md. `make` alone lists the targets.
GO       ?= go
BUILD    := build
KAFKA    ?= 127.0.0.1:29092
# Where `connectd new connector` finds the sources. Packages and images are built without it.
CHECKOUT ?= $(CURDIR)
LDFLAGS  := -s -w -X github.com/connectd/connectd/internal/version.version=$(shell git describe --tags --always --dirty 2>/dev/null || echo dev) \
            -X github.com/connectd/connectd/internal/version.revision=$(shell git rev-parse HEAD 2>/dev/null) \
            -X "github.com/connectd/connectd/internal/version.Checkout=$(CHECKOUT)"
STATICCHECK_VERSION := v0.8.2

# The binary, the demo, the tests and the linters compile with the same flags, and without the path of the checkout. So
# they share the build cache, also between clones, and need no C compiler.
export CGO_ENABLED := 0
export GOFLAGS     := $(sort $(shell $(GO) env GOFLAGS) -trimpath)
# Every run makes the same random choices. test-long sets other seeds.
export RAPID_SEED  ?= 1

# Many tests wait for a broker or a database, hence more of them at once than there are cores. No result comes from the
# cache: go test does not know that a test depends on the daemon that it builds.
GO_TEST := $(GO) test -count=1 -vet=off -timeout 40m
TEST    := $(GO_TEST) -p 3 -parallel 4
# The tests of whole daemons, in test/, the longest area first. Two areas run at once with two tests each: more than
# four tests would starve the daemons on two cores.
AREAS        := cdc cli faults sinks streams rest mirror group formats
TEST_DAEMONS := $(GO_TEST) -p 2 -parallel 2
# Tests that need more than Go, or that are not deterministic, have a build tag and a target of their own.
TAGS := browser,clients,cluster,extensions,kerberos,long,referee

# What test-race and test-kafka run. These are fixed lists, so that they do not grow with each new test. test-long runs
# all tests in both ways.
RACE_PACKAGES  := ./internal/engine/... ./internal/broker ./internal/broker/group ./internal/kafka/... ./internal/registry/... \
                  ./connectors/file ./connectors/kafka ./connectors/postgrescdc/internal/stream ./internal/process
RACE_TESTS     := TestCDCOrdersAsAvro TestCDCSignalsByREST TestCommandsOperateAWorker TestWorkersTakeOver \
                  TestJoinAfterRepartition TestInterruptedSnapshot TestInterruptedIncrementalSnapshot TestNobodyPolls
KAFKA_PACKAGES := ./internal/kafka ./internal/engine/topics ./connectors/kafka
KAFKA_TESTS    := TestCDCOrdersAsAvro TestRunningSumContinuesAfterStop TestTopicToTopicPreservesRecords \
                  TestPauseResumeStopDeleteSurviveRestarts TestSinkErrorsGoToDeadLetterQueue TestJoinAfterRepartition \
                  TestWorkersTakeOver TestJavaClientSurvivesBrokerRestart
# The arguments of go test that select these tests, with the packages that have them.
only = -run '^($(subst $() ,|,$(strip $(1))))$$' \
       $(sort $(dir $(shell grep -rlw --include='*_test.go' $(patsubst %,-e 'func %',$(1)) ./test ./connectors)))

# A pipe fails with its first command.
SHELL       := bash
.SHELLFLAGS := -o pipefail -c
QUIET       := 2>&1 | sed '/^go: downloading /d' >&2

.PHONY: help demo test build shopdb dist check lint test-race test-browser test-clients test-kafka test-long postgres \
        reference vuln bench bench-stateful bench-connect bench-cdc clean

help: ## list the targets
	@awk -F':.*## ' '/^[a-z-]+:.*## /{printf "  make %-15s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

demo: build ## capture a table, evolve its schema, route an error, survive kill -9 (KEEP=1 keeps it running)
	@$(GO) build -o $(BUILD)/demo ./examples/demo $(QUIET)
	@exec $(BUILD)/demo $(if $(filter-out 0,$(KEEP)),-keep) $(BUILD)/connectd

test: postgres ## all tests that need only Go and PostgreSQL, which it downloads if need be (AREA=cdc for test/cdc)
ifdef AREA
	$(GO_TEST) -p 1 -parallel 4 $(AREA:%=./test/%)
else
	@echo "This takes a few minutes."
	@$(GO) build ./... $(QUIET)
	@$(MAKE) --no-print-directory --keep-going -j 2 test-daemons test-packages
	@echo "Passed. Other suites: make test-race, test-browser, test-clients, test-kafka and test-long."
endif

# The two halves of make test. Each starts with its longest package.
.PHONY: test-daemons test-packages
test-daemons:
	$(TEST_DAEMONS) $(AREAS:%=./test/%)

test-packages:
	$(GO_TEST) -p 2 -parallel 4 ./connectors/postgrescdc $$($(GO) list ./... | grep -v $(AREAS:%=-e '/test/%$$'))
	cd examples/plugins && $(GO_TEST) -p 2 -parallel 4 ./...

build: ## build the static binary build/connectd
	@echo "Building $(BUILD)/connectd. The first time, Go downloads and compiles for a few minutes."
	@$(GO) build -ldflags '$(LDFLAGS)' -o $(BUILD)/connectd ./cmd/connectd $(QUIET)

shopdb: ## build build/shopdb, the scratch PostgreSQL of the README and the guides
	@$(GO) build -o $(BUILD)/shopdb ./examples/demo/shopdb $(QUIET)

dist: build ## archives, deb and rpm packages with checksums into build/dist (PLATFORMS="linux/amd64" for some)
	./deploy/packages/dist.sh $(PLATFORMS)

check: lint ## lint and the unit tests: no database, no daemons
	$(GO) test -short -vet=off -p 4 -parallel 8 ./...

lint: ## gofmt, go vet, and staticcheck with the checks of staticcheck.conf
	@test -z "$$(gofmt -l . | tee /dev/stderr)"
	$(GO) vet -tags $(TAGS) ./...
	cd examples/plugins && $(GO) vet ./...
	$(GO) run honnef.co/go/tools/cmd/staticcheck@$(STATICCHECK_VERSION) -tags $(TAGS) ./...

test-race: postgres ## the concurrent packages and some whole daemons, with the race detector (needs a C compiler)
	@./test/needs.sh cc
	CGO_ENABLED=1 $(TEST) -race $(RACE_PACKAGES)
	CGO_ENABLED=1 $(TEST_DAEMONS) -race $(call only,$(RACE_TESTS))

test-browser: ## the page in a browser (needs Chromium)
	@./test/needs.sh chromium
	$(TEST) -tags browser ./test/ui

test-clients: ## clients for Python, Node.js and Go, which it installs (needs Python and Node.js)
	@./test/needs.sh python node npm
	./test/python/install.sh
	./test/clients/install.sh
	$(TEST) -tags clients ./test/clients ./internal/format/avro/interop ./internal/registry/interop

test-kafka: postgres ## a short suite on Apache Kafka, which it installs and starts (needs Java and Maven)
	@./test/needs.sh java mvn
	./test/peers/with-kafka.sh $(KAFKA) $(MAKE) --no-print-directory on-kafka

.PHONY: on-kafka
on-kafka:
	$(TEST) $(KAFKA_PACKAGES)
	$(TEST_DAEMONS) -tags clients,cluster $(call only,$(KAFKA_TESTS))

test-long: ## random kills, partitions, other versions, Debezium, fuzzing: hours (AREA=cdc for one, AREA=list)
	@KAFKA=$(KAFKA) ./test/long.sh $(AREA)

postgres: ## say which PostgreSQL the tests use, and download one if none is installed
	@$(GO) run ./internal/postgres/pgtest/which $(QUIET)

reference: ## regenerate the tables of docs/reference, and config/connectd.properties
	$(GO) test -count=1 -p 1 -run Reference ./config ./internal/cli ./internal/engine/rest ./internal/engine/metrics ./internal/engine/state ./test/house -update

vuln: ## known vulnerabilities in dependencies (needs the Go vulnerability database)
	$(GO) run golang.org/x/vuln/cmd/govulncheck@latest ./...

bench: ## ratios against the bare client, the bare protocol and other Avro libraries; latency, memory (needs Python)
	@./test/needs.sh python
	./test/python/install.sh
	$(GO) run ./bench
	$(GO) test -tags clients -run '^$$' -bench . ./internal/format/avro/ ./internal/format/avro/interop/

bench-stateful: ## stream jobs, compared with Kafka Streams (ARGS="-only cart -profile DIR" for some; needs Java and Maven)
	@./test/needs.sh java mvn
	./test/peers/with-kafka.sh $(KAFKA) $(GO) run ./bench -stateful $(ARGS)

bench-connect: ## file connectors and REST, compared with Kafka Connect (needs Java and Maven)
	@./test/needs.sh java mvn
	./test/peers/with-kafka.sh $(KAFKA) $(GO) run ./bench -connect $(ARGS)

bench-cdc: ## change data capture, compared with pg_recvlogical and Debezium (needs Java, Maven and an installed PostgreSQL)
	@./test/needs.sh java mvn
	DEBEZIUM_HEAP=2G ./test/peers/with-debezium.sh $(GO) run ./bench -cdc

clean: ## remove what was built
	rm -rf $(BUILD)
