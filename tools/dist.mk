# Release artifacts. See docs/development/releasing.md. The Makefile includes this file.

DIST := dist
ARCHES := amd64 arm64
# The kubectl plugin is built for each of these systems on each architecture.
PLUGIN_SYSTEMS := linux darwin windows
# The repository that `make release` publishes to. GitHub sets this variable in a workflow.
GITHUB_REPOSITORY ?= fettle-dev/fettle
# Where the files of dist/ will be published. The krew manifest refers to it.
RELEASE_URL = https://github.com/$(GITHUB_REPOSITORY)/releases/download/$(VERSION)
# The newest glibc that nvmlprobe in a package may need. RHEL 9 and Amazon Linux 2023 have 2.34.
GLIBC_LIMIT := 2.34

SEMVER = $(shell packaging/semver '$(VERSION)')
IMAGES := nodeagent controller
ARTIFACTS := fettle-*.{deb,rpm,tar,tgz} kubectl-fettle_*.tar.gz fettle.yaml
# STAGE has one directory of binaries and single-architecture images for each architecture.
STAGE := bin/dist

NATIVE_ARCH = $(shell go env GOHOSTARCH)
CROSS_CC_amd64 := x86_64-linux-gnu-gcc
CROSS_CC_arm64 := aarch64-linux-gnu-gcc
CROSS_PACKAGES_amd64 := gcc-x86-64-linux-gnu libc6-dev-amd64-cross
CROSS_PACKAGES_arm64 := gcc-aarch64-linux-gnu libc6-dev-arm64-cross
# These functions take an architecture.
is_native = $(filter $(1),$(NATIVE_ARCH))
compiler = $(if $(call is_native,$(1)),$(shell go env CC),$(CROSS_CC_$(1)))
compiler_packages = $(if $(call is_native,$(1)),gcc libc6-dev,$(CROSS_PACKAGES_$(1)))

.PHONY: dist
dist: dist-images dist-packages dist-chart dist-plugin ## Build multi-arch images, the source of their glibc, deb and rpm packages, the Helm chart, the kubectl plugin and checksums into dist/.
	cd $(DIST) && sha256sum $(ARTIFACTS) >SHA256SUMS
	@ls $(DIST)

.PHONY: release check-release prepare-release
release: check-release ## Run make dist at a version tag, and publish dist/ as a GitHub release. Needs gh.
	$(MAKE) --no-print-directory dist
	cd $(DIST) && gh release create $(VERSION) --repo $(GITHUB_REPOSITORY) --verify-tag --prerelease=$(if $(findstring -,$(VERSION)),true,false) \
		--title $(VERSION) --notes 'Before you upgrade, read https://github.com/$(GITHUB_REPOSITORY)/blob/$(VERSION)/CHANGELOG.md' \
		$(ARTIFACTS) SHA256SUMS

check-release:
	@[ '$(VERSION)' = "$$(packaging/version)" ] && git show-ref --quiet --verify 'refs/tags/$(VERSION)' || { \
		echo "cannot release $(VERSION): check out a version tag such as v1.2.3, without uncommitted changes" >&2; exit 1; }
	@command -v gh >/dev/null || { echo "cannot release $(VERSION): install gh, the GitHub CLI" >&2; exit 1; }

prepare-release: ## Install the C compilers and gh for make release. Needs root on Debian.
	apt-get update -qq
	apt-get install -y -qq --no-install-recommends gh $(foreach arch,$(ARCHES),$(call compiler_packages,$(arch)))

# The registry is checked while make reads this file, so that nothing is built first, even with --jobs.
registry = $(patsubst %/,%,$(strip $(REGISTRY)))
ifneq ($(filter push,$(MAKECMDGOALS)),)
ifeq ($(registry),)
$(error REGISTRY is not set. Run: make push REGISTRY=example.com/team)
endif
ifeq ($(shell grep -Ex '(localhost|[A-Za-z0-9-]+[.:][A-Za-z0-9.-]+)(:[0-9]+)?(/[a-z0-9._-]+)*' <<<'$(registry)'),)
$(error REGISTRY=$(REGISTRY) must be a registry host and an optional lowercase path, such as example.com/team or docker.io/user)
endif
endif

.PHONY: push
push: $(ARCHES:%=stage-images-%) ## Build the multi-arch images and push them. Needs REGISTRY=example.com/team.
	for image in $(IMAGES); do \
		bin/tools/image index --push --tag $(registry)/$$image:$(VERSION) $(ARCHES:%=$(STAGE)/%/$$image-image.tar); \
	done
	@echo "If you distribute the agent image, also offer the source of its glibc, which make dist-source downloads."
	@echo "To install these images, run:"
	@echo "helm upgrade --install fettle deploy/chart --namespace kube-system --set image.registry=$(registry) --set-string image.tag=$(VERSION)"

.PHONY: dist-images dist-source dist-packages dist-chart dist-plugin dist-directory
# The agent image must not be published without the source of its glibc.
dist-images: dist-source $(ARCHES:%=stage-images-%)
	for image in $(IMAGES); do \
		bin/tools/image index --output $(DIST)/fettle-$${image}_$(SEMVER)_oci.tar --tag fettle.dev/$$image:$(VERSION) $(ARCHES:%=$(STAGE)/%/$$image-image.tar); \
	done

dist-source: dist-directory
	packaging/glibc-source archive $(VERSION) $(DIST) $(foreach arch,$(ARCHES),'$(call compiler,$(arch))')

# The time of the last commit replaces the time of the build, which makes the packages and the archives reproducible.
dist-source dist-packages dist-plugin: export SOURCE_DATE_EPOCH ?= $(shell git log -1 --format=%ct 2>/dev/null)
dist-packages: $(ARCHES:%=stage-binaries-%) $(STAGE)/share bin/tools/nfpm bin/tools/licenses dist-directory
	for arch in $(ARCHES); do \
		packaging/check-glibc $(STAGE)/$$arch/nvmlprobe $(GLIBC_LIMIT); \
		for format in deb rpm; do \
			PACKAGE_SHARE=$(STAGE)/share packaging/linux/build $$arch $(SEMVER) $(STAGE)/$$arch $(DIST)/fettle-nodeagent_$(SEMVER)_$$arch.$$format; \
		done; \
	done

dist-chart: dist-directory bin/tools/helm
	bin/tools/helm package deploy/chart --destination $(DIST) --version $(SEMVER) --app-version $(VERSION)

# krew requires the manifest to be named after the plugin.
dist-plugin: dist-directory bin/tools/licenses ## Build only the kubectl plugin's archives and its krew manifest into dist/.
	for os in $(PLUGIN_SYSTEMS); do \
		for arch in $(ARCHES); do \
			binary=$(STAGE)/$${os}_$$arch/kubectl-fettle$$(GOOS=$$os go env GOEXE); \
			GOOS=$$os GOARCH=$$arch go build -ldflags='$(LDFLAGS)' -o $$binary ./cmd/kubectl-fettle; \
			packaging/plugin/archive $$binary $(DIST)/kubectl-fettle_$(SEMVER)_$${os}_$$arch.tar.gz; \
		done; \
	done
	packaging/plugin/krew-manifest $(SEMVER) '$(RELEASE_URL)' $(DIST)/kubectl-fettle_*.tar.gz >$(DIST)/fettle.yaml

# The artifacts of earlier runs are removed, so that the checksums cover one version. The plugin alone needs no C compiler.
dist-directory: $(if $(filter-out dist-plugin,$(MAKECMDGOALS)),check-dist,check-version)
	mkdir -p $(DIST)
	cd $(DIST) && rm -f $(ARTIFACTS) SHA256SUMS

# check-dist runs before anything is compiled. Unlike `make build`, a release never leaves out nvmlprobe.
.PHONY: check-dist check-version $(ARCHES:%=check-compiler-%)
check-dist: $(ARCHES:%=check-compiler-%) check-version
check-version:
	@packaging/semver '$(VERSION)' >/dev/null
$(ARCHES:%=check-compiler-%): check-compiler-%:
	@$(call can_compile,$(call compiler,$*)) || { \
		echo "cannot build nvmlprobe for $*: $(call compiler,$*) or its C library is missing. On Debian or Ubuntu, run:" >&2; \
		echo "  sudo apt-get install $(call compiler_packages,$*)" >&2; exit 1; }

# The rule for bin/nvmlprobe in the Makefile explains the nvmlprobe flags.
.PHONY: $(ARCHES:%=stage-binaries-%) $(ARCHES:%=stage-images-%)
$(ARCHES:%=stage-binaries-%): stage-binaries-%: check-dist
	GOOS=linux GOARCH=$* go build -ldflags='$(LDFLAGS)' -o $(STAGE)/$*/ ./cmd/nodeagent ./cmd/fettle-step ./cmd/controller
	GOOS=linux GOARCH=$* CC='$(call compiler,$*)' CGO_ENABLED=1 CGO_CFLAGS=-Wno-deprecated-declarations \
		go build -ldflags='-s -w -extldflags=-Wl,-z,lazy' -o $(STAGE)/$*/ ./cmd/nvmlprobe

$(ARCHES:%=stage-images-%): stage-images-%: stage-binaries-% bin/tools/image bin/tools/licenses
	packaging/build-images $* '$(call compiler,$*)' $(STAGE)/$* $(VERSION)

# Man pages and shell completions. They are the same for all architectures.
.PHONY: bin/share $(STAGE)/share
bin/share $(STAGE)/share:
	rm -rf $@ && mkdir -p $@
	go run -tags=grpcnotrace,manpages ./cmd/nodeagent $@
	gzip --best --no-name $@/*.8

bin/tools/licenses: $(wildcard packaging/licenses/*.go)
	go build -o bin/tools/ ./packaging/licenses
bin/tools/nfpm: tools/nfpm/go.mod tools/nfpm/go.sum
	go build -C tools/nfpm -o ../../bin/tools/ github.com/goreleaser/nfpm/v2/cmd/nfpm
bin/tools/krew: tools/krew/go.mod tools/krew/go.sum
	go build -C tools/krew -o ../../bin/tools/ sigs.k8s.io/krew/cmd/krew
