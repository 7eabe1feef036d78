# The test tiers, which CONTRIBUTING.md describes. The Makefile includes this file.

RESULTS := bin/test-results
TIMEOUT := 40m
# gotestsum runs `go test` and records the events of one level. tools/test-report prints the summary of all levels.
# make lint runs go vet.
gotestsum = $(CURDIR)/bin/tools/gotestsum --format=pkgname --format-icons=text --format-hide-empty-pkg --hide-summary=skipped \
	--jsonfile=$(CURDIR)/$(RESULTS)/$(1).json -- $(LEVEL_FLAGS) -vet=off -timeout=$(TIMEOUT)
# packages lists the packages with tests that match the patterns $(1) and none of the patterns $(2).
packages = $(filter-out $(shell go list -find $(2)),$(shell go list -find -f '{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}' $(1)))

VM := ./test/vm/... ./test/e2e/daemonset/...
CLUSTER := ./test/e2e/cluster
E2E := ./test/e2e/...
SIMULATION := ./test/simulation
SCENARIOS := ./internal/controller/scenarios

# make test does not compile these packages, whose tests are about servers or benchmarks. The next tier runs all their tests.
LATER := $(VM) $(E2E) $(addprefix ./deploy/,controller crds gpus new-nodes nodewright rollouts) \
	$(addprefix ./test/,controlplane kubelet machines bench/... neighbours/karpenter neighbours/kueue) \
	./api/fettle/v1alpha1 ./api/readiness/v1alpha1 ./internal/controller/work/external ./internal/controller/work/peers

# go test starts packages in the order given. The slowest come first, because they would otherwise run alone at the end. Several of
# them mostly wait for the disk, so more run at a time than there are cores.
SLOWEST := ./internal/agent/command $(SCENARIOS) $(SIMULATION) ./internal/probes/gpu ./internal/agent ./packaging
.PHONY: test test-short
test: bin/tools/gotestsum ## Run the unit tests, the quick scenarios and the simulation. Needs no root and starts no servers.
	@rm -rf $(RESULTS); mkdir -p $(RESULTS); status=0; levels=$(RESULTS)/short.json; \
	$(call gotestsum,short) -short -p=6 $(SLOWEST) $(call packages,./...,$(LATER)) || status=$$?; \
	if $(HAS_CC); then \
		CGO_ENABLED=1 $(call gotestsum,cgo) -short $(CGO_PACKAGES) || status=$$?; levels+=" $(RESULTS)/cgo.json"; \
	else echo "no C compiler ($(CC)) found: skipping the tests of nvmlprobe"; fi; \
	tools/test-report --next-tier $$levels; exit $$status
test-short: test ## Another name for test.

# A level is a group of packages. Two levels run at a time, in this order, because the VM needs a whole CPU while the cluster
# and the end-to-end tests mostly wait. More parallelism would not be faster on two cores, because idle control planes also use
# CPU time.
LEVELS := vm cluster e2e ladder unit scenarios tools
IS_FULL := $(filter full,$(FETTLE_TEST_TIER))
# .ci/run leaves out the race detector, and the tests that call tier.BeyondCI.
IS_CI := $(filter ci,$(FETTLE_TEST_TIER))
SELECTED := $(filter-out $(FETTLE_LEAVE_OUT) $(if $(IS_FULL),,vm) $(if $(IS_CI),scenarios),$(LEVELS))
UNKNOWN := $(filter-out $(LEVELS),$(FETTLE_LEAVE_OUT))
# Under the batch policy, a process that wakes up does not preempt the running one. The tests run dozens of servers with
# frequent timers, which would otherwise keep evicting each other from the CPU's caches.
BATCH := chrt --batch 0

# Two jobs keep the CPUs busy during downloads and links. chown returns bin/ to the owner of the checkout, who may have used sudo.
.PHONY: test-integration
test-integration: check-leave-out ## Run the slow scenarios, the tests with servers and real nodes, and the race detector. Needs root on Debian. FETTLE_LEAVE_OUT="e2e" skips levels.
	@$(BATCH) $(MAKE) --no-print-directory --jobs=2 prepare bin/nodeagent
	@$(BATCH) $(MAKE) --no-print-directory --jobs=2 systems test-inputs
	@rm -rf $(RESULTS)
	@status=0; \
	$(BATCH) $(MAKE) --no-print-directory --keep-going --jobs=2 $(SELECTED:%=level-%) || status=$$?; \
	chown -R --reference=. bin; \
	tools/test-report --left-out='$(FETTLE_LEAVE_OUT)' $(SELECTED:%=$(RESULTS)/%.json); exit $$status

.PHONY: test-full
test-full: ## Run all tests, also with the newest Kubernetes, VMs, long kill loops, power cuts and real-time outages.
	@FETTLE_TEST_TIER=full $(MAKE) --no-print-directory test-integration TIMEOUT=90m

.PHONY: check-leave-out
check-leave-out:
	$(if $(UNKNOWN),$(error FETTLE_LEAVE_OUT: no level "$(UNKNOWN)"; the levels are: $(LEVELS)))
	$(if $(SELECTED),,$(error FETTLE_LEAVE_OUT leaves out every level))

# These run one at a time because they share most dependencies, which parallel go commands would each compile.
.PHONY: test-inputs
test-inputs:
	@for target in bin/controller controlplane image generate-check bin/tools/gotestsum; do $(MAKE) --no-print-directory $$target; done

.PHONY: systems
systems:
	@go run ./test/cmd/systems --vm=$(if $(filter vm,$(SELECTED)),true,false)

.PHONY: prepare
prepare: ## Install the Debian packages that the tests need. Needs root. make test-integration does this itself.
	tools/prepare

# Go's cache of test results does not track servers and machines, so only make test uses it. The levels raise GOGC
# for the compiler and the linker, but not for the tests. That takes -exec, which would also turn the cache off.
level-%: export GOGC := 400
level-%: LEVEL_FLAGS := -count=1 -exec='env -u GOGC'
.PHONY: $(LEVELS:%=level-%)
$(LEVELS:%=level-%): bin/tools/gotestsum | $(RESULTS)
$(RESULTS):
	@mkdir -p $@

# Without this, every process built with the race detector sleeps for a second before it exits.
export GORACE ?= atexit_sleep_ms=0

# The race detector runs the packages that start goroutines. The agent's commands are an exception: their tests mostly replay
# recorded hosts, which the detector makes several times slower. It runs the agent itself and its scheduler of checks.
STARTS_GOROUTINE := ^\s*go \w|\.(Go|AfterFunc)\b
CONCURRENT = $(filter-out internal/agent/command/,$(sort $(dir $(shell grep -rlE '$(STARTS_GOROUTINE)' --include='*.go' --exclude='*_test.go' --exclude-dir=testdata api cmd internal))))
# go test starts packages in the order given. The first ones would otherwise run alone at the end.
UNIT = ./internal/agent ./internal/controller ./internal/packages/runner $(call packages,$(CONCURRENT:%=./%),$(SCENARIOS))
# The race detector makes the scenarios several times slower. It runs those that use an API server or Helm, and
# those that stop and start the controller's loops. ladder runs all scenarios without it.
RACING_SCENARIOS := OnRealAPIServer|Provider|Leader|RuleModel
# FINISHED are the packages of which make test has run every test. A test needs test/tier to leave itself to a later tier.
FINISHED = $(SIMULATION) $(call packages,./...,$(LATER) $(if $(USES_PASSED),$(SKIPPING),$(TIERED)))
TIERED = $(patsubst %.test,%,$(shell go list -test -f '{{range .Deps}}{{if eq . "github.com/fettle-dev/fettle/test/tier"}}{{$$.ImportPath}}{{end}}{{end}}' ./... | grep '\.test$$')) ./test/tier
# PASSED can name the events of a successful make test on the same sources, as .ci/run does. Only the race detector then
# repeats those tests.
PASSED :=
USES_PASSED = $(if $(IS_FULL),,$(PASSED))
SKIPPING = $(sort $(shell sed -n 's/.*"Action":"skip","Package":"\([^"]*\)","Test".*/\1/p' $(PASSED)))
test-scenarios: LEVEL_FLAGS := -count=1
ifneq ($(USES_PASSED),)
level-ladder test-scenarios $(if $(IS_CI),level-unit): LEVEL_FLAGS := -count=1 -exec='env -u GOGC $(CURDIR)/tools/skip-passed $(abspath $(PASSED))'
endif

level-vm:
	@$(call gotestsum,vm) -p=1 $(VM)
level-cluster:
	@$(call gotestsum,cluster) $(CLUSTER)
# With more tests at a time, a slow machine starves their API servers, and controllers lose their Leases.
level-e2e:
	@$(call gotestsum,e2e) -p=2 -parallel=4 $(call packages,$(E2E),$(VM) $(CLUSTER))
level-unit:
ifeq ($(IS_CI),)
	@CGO_ENABLED=1 $(call gotestsum,unit) -race -p=4 -parallel=4 $(UNIT)
else
	@$(call gotestsum,unit) -p=4 -parallel=4 $(call packages,$(UNIT),$(FINISHED))
endif
# This level has all remaining packages, so a new directory cannot be missed. Outside the full tier, it reports the
# tests of the VM as skipped. test/chart is the slowest package.
level-ladder:
	@$(call gotestsum,ladder) -p=2 -parallel=3 ./test/chart $(SCENARIOS) $(if $(IS_FULL),,$(VM)) \
		$(call packages,./...,$(VM) $(E2E) $(UNIT) $(SCENARIOS) $(if $(IS_FULL),,$(FINISHED)))
level-scenarios:
	@CGO_ENABLED=1 $(call gotestsum,scenarios) -race -run='$(RACING_SCENARIOS)' $(SCENARIOS)
level-tools:
	@cd tools && $(call gotestsum,tools) ./...

.PHONY: test-scenarios
test-scenarios: bin/tools/gotestsum | $(RESULTS) ## Run all scenarios of the controller, also those with an API server or Helm. Needs no root.
	@$(call gotestsum,all-scenarios) $(SCENARIOS)
