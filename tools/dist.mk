# Release artifacts. See docs/development/releasing.md. The Makefile includes this file.

DIST := dist
ARCHES := amd64 arm64
# The kubectl plugin is built for each of these systems on each architecture.
PLUGIN_SYSTEMS := linux darwin windows
# Where the files of dist/ will be published. The krew manifest refers to it.
RELEASE_URL = https://github.com/fettle-dev/fettle/releases/download/$(VERSION)
# The newest glibc that nvmlprobe in a package may need. RHEL 9 and Amazon Linux 2023 have 2.34.
GLIBC_LIMIT := 2.34

# Evaluate `git describe` once, so that all artifacts of a run have the same version.
VERSION := $(VERSION)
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
dist: dist-images dist-packages dist-chart dist-plugin ## Build multi-arch images, deb and rpm packages, the Helm chart, the kubectl plugin and checksums into dist/.
	cd $(DIST) && sha256sum $(ARTIFACTS) >SHA256SUMS
	@ls $(DIST)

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
	@echo "To install these images, run:"
	@echo "helm upgrade --install fettle deploy/chart --namespace kube-system --set image.registry=$(registry) --set-string image.tag=$(VERSION)"

.PHONY: dist-images dist-packages dist-chart dist-plugin dist-directory
dist-images: $(ARCHES:%=stage-images-%) dist-directory
	for image in $(IMAGES); do \
		bin/tools/image index --output $(DIST)/fettle-$${image}_$(SEMVER)_oci.tar --tag fettle.dev/$$image:$(VERSION) $(ARCHES:%=$(STAGE)/%/$$image-image.tar); \
	done

# The time of the last commit replaces the time of the build, which makes the packages and the plugin's archives reproducible.
dist-packages dist-plugin: export SOURCE_DATE_EPOCH ?= $(shell git log -1 --format=%ct 2>/dev/null)
dist-packages: $(ARCHES:%=stage-binaries-%) $(STAGE)/share bin/tools/nfpm dist-directory
	for arch in $(ARCHES); do \
		packaging/check-glibc $(STAGE)/$$arch/nvmlprobe $(GLIBC_LIMIT); \
		for format in deb rpm; do \
			PACKAGE_SHARE=$(STAGE)/share packaging/linux/build $$arch $(SEMVER) $(STAGE)/$$arch $(DIST)/fettle-nodeagent_$(SEMVER)_$$arch.$$format; \
		done; \
	done

dist-chart: dist-directory bin/tools/helm
	bin/tools/helm package deploy/chart --destination $(DIST) --version $(SEMVER) --app-version $(VERSION)

# krew requires the manifest to be named after the plugin.
dist-plugin: dist-directory ## Build only the kubectl plugin's archives and its krew manifest into dist/.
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

$(ARCHES:%=stage-images-%): stage-images-%: stage-binaries-% bin/tools/image
	nvmlprobe=$$(tools/nvmlprobe-files $(STAGE)/$*/nvmlprobe '$(call compiler,$*)'); \
	bin/tools/image --architecture $* --output $(STAGE)/$*/nodeagent-image.tar --tag fettle.dev/nodeagent:$(VERSION) \
		--file $(STAGE)/$*/nodeagent=/usr/bin/nodeagent --file $(STAGE)/$*/fettle-step=/usr/bin/fettle-step --entrypoint /usr/bin/nodeagent $$nvmlprobe
	bin/tools/image --architecture $* --output $(STAGE)/$*/controller-image.tar --tag fettle.dev/controller:$(VERSION) \
		--file $(STAGE)/$*/controller=/usr/bin/controller --entrypoint /usr/bin/controller --user 65532:65532

# Man pages and shell completions. They are the same for all architectures.
.PHONY: bin/share $(STAGE)/share
bin/share $(STAGE)/share:
	rm -rf $@ && mkdir -p $@
	go run -tags=grpcnotrace,manpages ./cmd/nodeagent $@
	gzip --best --no-name $@/*.8

bin/tools/nfpm: tools/nfpm/go.mod tools/nfpm/go.sum
	go build -C tools/nfpm -o ../../bin/tools/ github.com/goreleaser/nfpm/v2/cmd/nfpm
bin/tools/krew: tools/krew/go.mod tools/krew/go.sum
	go build -C tools/krew -o ../../bin/tools/ sigs.k8s.io/krew/cmd/krew
