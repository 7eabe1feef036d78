# `make help` lists the targets. All of them work in a fresh clone.
SHELL := /bin/bash
.SHELLFLAGS := -eu -o pipefail -c
.DEFAULT_GOAL := help

# It is evaluated once, so that all artifacts of a run have the same version.
override VERSION := $(or $(VERSION),$(shell packaging/version))
LDFLAGS := -s -w -X github.com/fettle-dev/fettle/internal/version.linked=$(VERSION)
# The go commands below share these flags, so dependencies are compiled once, and once more for the race detector.
# test/programs repeats them. grpcnotrace leaves out gRPC's request tracing, which costs 4 MB and keeps the linker from
# dropping unused methods. Kustomize's support for Go plugins, which Fettle does not use, makes test binaries slow to link.
# The linker drops debug information anyway, and generating it takes a seventh of the compile time.
BUILD_FLAGS := -trimpath -tags=grpcnotrace,kustomize_disable_go_plugin_support -gcflags=all=-dwarf=false
export GOFLAGS := $(strip $(filter-out $(BUILD_FLAGS),$(shell go env GOFLAGS)) $(BUILD_FLAGS))
export CGO_ENABLED := 0
# go-nvml causes deprecation warnings. These are also the flags of nvmlprobe, so that the tests do not compile it again.
export CGO_CFLAGS ?= -Wno-deprecated-declarations
# The compiler and the linters collect garbage less often, which saves a tenth of the compile time. Tests keep the default.
bin/% controlplane: export GOGC := 400
lint: export GOGC := 200
PROGRAMS := nodeagent fettle-step controller kubectl-fettle

.PHONY: help
help: ## List the targets.
	@awk -F ':.*## ' '/^[a-z0-9-]+:.*## / { printf "  make %-16s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

# can_compile is a command that succeeds if $(1) is a C compiler with a C library.
can_compile = $(1) -x c -o /dev/null - <<<$$'\#include <stdlib.h>\nint main(void) { return 0; }'
HAS_CC = $(call can_compile,$(CC)) 2>/dev/null
.PHONY: has-cc
has-cc:
	@$(HAS_CC)

.PHONY: build nvmlprobe-if-cc
build: $(PROGRAMS:%=bin/%) nvmlprobe-if-cc ## Build the binaries into bin/. Needs Go, and a C compiler for nvmlprobe.
nvmlprobe-if-cc:
	@if $(HAS_CC); then $(MAKE) --no-print-directory bin/nvmlprobe; \
	else rm -f bin/nvmlprobe; echo "no C compiler ($(CC)) found: skipping nvmlprobe, so NVIDIA GPUs are checked without NVML"; fi

# go decides whether these are up to date.
.PHONY: $(PROGRAMS:%=bin/%) bin/nvmlprobe
$(PROGRAMS:%=bin/%):
	go build -ldflags='$(LDFLAGS)' -o bin/ ./cmd/$(@F)
# The only binary that is not static. It needs lazy binding because NVIDIA's library is loaded later, and hardened linkers
# default to -z now.
bin/nvmlprobe:
	CGO_ENABLED=1 CGO_CFLAGS=-Wno-deprecated-declarations go build -ldflags='-s -w -extldflags=-Wl,-z,lazy' -o bin/ ./cmd/nvmlprobe

# Without root, some checks can have no result (status 2). That does not fail the target. An invalid configuration has the same
# status, so it is checked first.
.PHONY: run
run: ## Build, then check this host once with bin/nodeagent check.
	@tools/progress "Building the agent, which takes a few minutes the first time" $(MAKE) --silent bin/nodeagent nvmlprobe-if-cc
	@bin/nodeagent config validate >/dev/null
	@status=0; bin/nodeagent check || status=$$?; \
	printf '\n%s\n  %s\n' 'That was this host. Next, see a fault on a simulated GPU server:' \
		'bin/nodeagent check --replay examples/recordings/gpu-memory.json'; \
	((status == 2 && EUID != 0)) || exit $$status

# The manifests and the chart in deploy/ use the tag dev.
.PHONY: image
image: check-version build bin/tools/image bin/tools/licenses ## Build container images without a container engine: bin/*-image.tar.
	packaging/build-images $(NATIVE_ARCH) '$(CC)' bin $(VERSION) dev

.PHONY: example
example: bin/tools/image ## Build the example package image without a container engine: bin/hello-package.tar.
	bin/tools/image --output bin/hello-package.tar --tag fettle.dev/examples/hello:1.0.0 --folder examples/hello/package=/skyhook-package

.PHONY: controlplane
controlplane: ## Build or find the Kubernetes binaries for the tests, and print their directory as the last line.
	@go run ./test/controlplane/cmd/controlplane

GET_KUBERNETES = $(if $(shell command -v micromamba),Downloading Kubernetes and compiling etcd,Compiling Kubernetes and etcd; micromamba would download Kubernetes instead)
.PHONY: demo bin/fettle-demo
demo: ## Show faults, repairs, a ticket and a rollback on simulated GPU nodes. Needs no root. HOLD=true keeps the cluster.
	$(if $(filter-out true false,$(HOLD)),$(error HOLD must be true or false, not "$(HOLD)"))
	@echo "The first run takes minutes for each of these steps. Later runs use a cache."
	@tools/progress "[1/3] Building the controller" $(MAKE) --silent bin/controller
	@tools/progress "[2/3] Building the kubectl plugin and the simulated nodes" $(MAKE) --silent bin/kubectl-fettle bin/fettle-demo
	@tools/progress "[3/3] $(GET_KUBERNETES)" $(MAKE) --silent controlplane >/dev/null
	@exec bin/fettle-demo play --hold=$(or $(HOLD),false)
bin/fettle-demo:
	go build -ldflags='-s -w' -o $@ ./test/demo

.PHONY: demo-reboots
demo-reboots: $(PROGRAMS:%=bin/%) example controlplane ## Show real agents, packages and reboots on three systemd containers. Needs root on Debian. HOLD=true keeps the cluster and its registry.
	@tools/prepare demo
	@go run ./test/e2e/demo --hold=$(or $(HOLD),false)

.PHONY: generate
generate: bin/tools/apiref bin/tools/controller-gen bin/tools/decodable bin/tools/helm ## Generate deep copies, CRDs, plain manifests and reference pages.
	bin/tools/controller-gen object paths=./api/...
	go test -count=1 -vet=off ./internal/reasons/builtin -run PageIs -update
	tools/generate-crds deploy
	tools/generate-manifests deploy
	$(MAKE) --no-print-directory bin/nodeagent bin/controller bin/kubectl-fettle
	tools/generate-pages deploy docs/reference
	tools/generate-config-keys deploy
	go test -count=1 -vet=off ./internal/controller/readiness ./internal/decide/status ./internal/decide/repair ./internal/controller/metrics \
		./internal/agent/reporter ./internal/decide/breaker ./internal/probes/xid ./test/manual -run PageIs -update

.PHONY: kernels
kernels: ## Compile the kernels of the GPU load test to PTX, after a change of kernels.cu. Needs micromamba and g++.
	micromamba --version >/dev/null
	go test -count=1 -vet=off ./internal/host/nvidia/cuda -run PTXIsCurrent -update

.PHONY: generate-check
generate-check: bin/nodeagent bin/controller bin/kubectl-fettle bin/tools/apiref bin/tools/controller-gen bin/tools/decodable bin/tools/helm ## Fail if generated files are out of date.
	tools/generate-check

# The packages of nvmlprobe are the only ones that need cgo. For all others, the linters reuse what make test compiles.
CGO_PACKAGES := ./cmd/nvmlprobe ./internal/host/nvidia/sampler
# golangci-lint caches findings by file content, but with absolute paths. A cache shared with another checkout therefore applies
# that checkout's nolint comments, or none if it is gone. Only checkouts at the same path may share one.
LINT_CACHE := $(CURDIR)/bin/lint-cache
lint: export GOLANGCI_LINT_CACHE := $(LINT_CACHE)
.PHONY: lint
lint: lint-workflows bin/tools/golangci-lint ## Run go vet, actionlint and the linters in tools/golangci.yml. Needs a C compiler.
	go vet ./...
	CGO_ENABLED=1 go vet $(CGO_PACKAGES)
	bin/tools/golangci-lint run --config tools/golangci.yml ./...
	CGO_ENABLED=1 bin/tools/golangci-lint run --config tools/golangci.yml $(CGO_PACKAGES)
	go vet -C tools ./...
	cd tools && ../bin/tools/golangci-lint run --config golangci.yml ./...

.PHONY: lint-workflows
lint-workflows: bin/tools/actionlint ## Check the GitHub workflows with actionlint.
	bin/tools/actionlint .github/workflows/*.yaml

.PHONY: govulncheck
govulncheck: bin/tools/govulncheck ## Report known vulnerabilities in code that the binaries call. Needs a C compiler and access to vuln.go.dev.
	CGO_ENABLED=1 bin/tools/govulncheck ./cmd/...

include tools/test.mk
include tools/dist.mk

.PHONY: test-gpu bin/test-gpu
test-gpu: bin/nodeagent bin/nvmlprobe bin/test-gpu ## Test the checks and the load test on this host's idle NVIDIA GPUs, and write bin/gpu-report.txt. Needs root; takes about five minutes.
	bin/test-gpu --report=bin/gpu-report.txt
bin/test-gpu:
	go build -ldflags='-s -w' -o $@ ./test/gpu

.PHONY: bench-agent
bench-agent: build controlplane ## Measure the agent's resource usage against an idle binary with the same libraries. Needs root on Debian; MINUTES=3; REFERENCE=path/to/another/nodeagent.
	@tools/prepare
	@go run ./test/bench/agent --minutes $(or $(MINUTES),3) --reference "$(REFERENCE)"

.PHONY: bench-probes
bench-probes: ## Measure allocations and system calls per check cycle, and the cost of kernel log storms. Needs root; CYCLES=200.
	@go run -exec 'unshare --pid --kill-child --mount-proc' ./test/bench/cycle --cycles $(or $(CYCLES),200)
	@go test -run '^$$' -bench Storm -benchtime 1x -cpu 1 ./internal/host/kmsg
	@go test -run '^$$' -bench Record -cpu 1 ./internal/host/kmsg
	@go test -run '^$$' -bench SavedLog ./internal/agent/command

.PHONY: bench-detection
bench-detection: build controlplane ## Measure the time from a fault to its taint, and from its repair to the untaint. Needs root on Debian; ROUNDS=20.
	@tools/prepare
	@go run ./test/bench/detection --rounds $(or $(ROUNDS),20)

.PHONY: bench-controller
bench-controller: controlplane ## Benchmark the controller against a bare loop that makes the same writes. NODES=5000 BURST=1000 RULES=20 PAIRS=3 SPAN=20s; PARTS=steady,flapping.
	@go run ./test/bench/controller --nodes $(or $(NODES),5000) --burst $(or $(BURST),1000) --rules $(or $(RULES),20) --pairs $(or $(PAIRS),3) --span $(or $(SPAN),20s) --only "$(PARTS)"

.PHONY: bench-scale
bench-scale: controlplane ## Compare the controller's time, CPU and memory at NODES=1000,5000,15000; PPROF=127.0.0.1:6060.
	@go run ./test/bench/scale $(if $(NODES),--nodes $(NODES)) --pprof $(or $(PPROF),0)

.PHONY: bench-rollout
bench-rollout: controlplane ## Benchmark a rollout against a bare loop that makes the same writes. NODES=500 WORK=1s BEAT=10s; BATCHES=true REBOOT=true PPROF=127.0.0.1:6060.
	@go run ./test/bench/rollout --nodes $(or $(NODES),500) --work $(or $(WORK),1s) --beat $(or $(BEAT),10s) --batches=$(or $(BATCHES),false) --reboot=$(or $(REBOOT),false) --pprof="$(PPROF)"

.PHONY: bench-availability
bench-availability: ## Benchmark in simulated time how soon nodes with protected jobs finish a reboot.
	@go test ./test/bench/availability -vet=off -count=1 -timeout=30m -v -run=TestAvailability -full

.PHONY: bench-year
bench-year: ## Compare the GPU hours that a fault trace costs with and without repair. TRACE=FILE, or else a generated month; NODES=400 SEED=1; DAYS=90, LOG=FILE, CHART=FILE. One run: FLEET=16, MODE=DryRun.
	@go test -c -vet=off -o bin/bench-year ./test/bench/year
	@bin/bench-year -full -trace "$(TRACE)" -nodes "$(or $(NODES),0)" -seed "$(or $(SEED),1)" -log "$(LOG)" \
		-fleet "$(or $(FLEET),0)" -mode "$(MODE)" -chart "$(CHART)" -days "$(or $(DAYS),0)"

.PHONY: bench-repair
bench-repair: controlplane ## Benchmark simultaneous repairs against a bare loop. NODES=1000 FAULTS=200 ROUNDS=3; PPROF=127.0.0.1:6060.
	@go run ./test/bench/repair --nodes $(or $(NODES),1000) --faults $(or $(FAULTS),200) --rounds $(or $(ROUNDS),3) --pprof="$(PPROF)"

.PHONY: bench-plugin
bench-plugin: controlplane ## Benchmark the kubectl plugin against kubectl get nodes. NODES=5000 ROUNDS=7.
	@go run ./test/bench/plugin --nodes $(or $(NODES),5000) --rounds $(or $(ROUNDS),7)

.PHONY: bench-steps
bench-steps: build ## Measure the overhead of running packages against bare systemd units and tar. Needs root on Debian. STEPS=100 ROUNDS=3 MIB=1024.
	@tools/prepare
	@go run ./test/bench/steps --steps $(or $(STEPS),100) --rounds $(or $(ROUNDS),3) --mib $(or $(MIB),1024)

.PHONY: crash-loop
crash-loop: ## Kill the package runner at every fault point of every scenario, and CRASHES=500 times at random. Needs root on Debian.
	@tools/prepare
	FETTLE_TEST_TIER=full FETTLE_CRASHES=$(or $(CRASHES),500) go test -count=1 -timeout=6h -run 'TestKilledRunnerRunsEveryStepOnce|TestRunnerRecoversFrom.*AtEveryPoint' ./internal/packages/runner

.PHONY: simulate
simulate: ## Search for violations of the safety promises with SEEDS=100 fresh seeds, or for a DURATION such as 20m. SEED is the first seed.
	cd test/simulation && go test -count=$(or $(COUNT),1) -timeout=0 -run TestPromises -first-seed=$(or $(SEED),0) \
		-seeds=$(or $(SEEDS),$(if $(SEED)$(DURATION),0,100)) -duration=$(or $(DURATION),0) $(if $(VERBOSE),-verbose)

.PHONY: simulate-trials
simulate-trials: ## Check that the simulation notices the removal of each guard and limit. TRIAL=budget runs one.
	@go run ./test/simulation/trials $(TRIAL)

.PHONY: soak
soak: ## Test every kind of check for leaks: CYCLES=100000 with a fake clock, then MINUTES=5 in real time. Needs root.
	FETTLE_SOAK_CYCLES=$(or $(CYCLES),100000) FETTLE_SOAK_SECONDS=$$((60 * $(or $(MINUTES),5))) go test -count=1 -timeout=6h -v -run TestSoak ./internal/agent

.PHONY: clean
clean: ## Remove bin/ and dist/. Caches outside the checkout are kept.
	rm -rf bin dist

# The tools are pinned in the go.mod files under tools/. Helm and controller-gen use other versions of the Kubernetes libraries
# than Fettle does. Optimizing those would take longer than the tools run.
UNOPTIMIZED := -gcflags='k8s.io/...=-dwarf=false -N -l'
# download takes the conda-forge package $(1), in the version at which the go.mod in $(2) pins the module $(3).
download = go run ./test/cmd/conda $(1)=$$(awk '$$1 == "$(3)" { print substr($$2, 2) }' $(2)/go.mod) $@
bin/tools/controller-gen: tools/go.mod tools/go.sum
	go build -C tools -ldflags='-s -w' $(UNOPTIMIZED) -o ../bin/tools/ sigs.k8s.io/controller-tools/cmd/controller-gen
# conda-forge's golangci-lint is built with an older Go, and rejects this module.
bin/tools/golangci-lint: tools/go.mod tools/go.sum
	go build -C tools -ldflags='-s -w' -o ../bin/tools/ github.com/golangci/golangci-lint/v2/cmd/golangci-lint
bin/tools/gotestsum: tools/go.mod tools/go.sum
	go build -C tools -ldflags='-s -w' -o ../bin/tools/ gotest.tools/gotestsum
bin/tools/helm: tools/helm/go.mod tools/helm/go.sum
	$(call download,kubernetes-helm,tools/helm,helm.sh/helm/v4) || \
		go build -C tools/helm $(UNOPTIMIZED) -ldflags='-s -w' -o ../../bin/tools/ helm.sh/helm/v4/cmd/helm
bin/tools/actionlint: tools/actionlint/go.mod tools/actionlint/go.sum
	$(call download,actionlint,tools/actionlint,github.com/rhysd/actionlint) || \
		go build -C tools/actionlint -ldflags='-s -w' -o ../../bin/tools/ github.com/rhysd/actionlint/cmd/actionlint
bin/tools/govulncheck: tools/govulncheck/go.mod tools/govulncheck/go.sum
	go build -C tools/govulncheck -ldflags='-s -w' -o ../../bin/tools/ golang.org/x/vuln/cmd/govulncheck
bin/tools/apiref: $(wildcard tools/apiref/*.go) tools/go.mod
	go build -C tools -ldflags='-s -w' -o ../bin/tools/ ./apiref
bin/tools/decodable: $(wildcard tools/decodable/*.go) tools/go.mod
	go build -C tools -ldflags='-s -w' -o ../bin/tools/ ./decodable
# The image tool is in the main module, because it shares its builder with nodeagent.
bin/tools/image: $(wildcard packaging/image/*.go internal/imagebuild/*.go) go.mod
	go build -o bin/tools/ ./packaging/image
