# The deb and rpm packages of the agent. packaging/linux/build sets the variables. Paths are relative to the repository.
name: fettle-nodeagent
arch: ${PACKAGE_ARCH}
version: ${PACKAGE_VERSION}
section: admin
priority: optional
maintainer: The Fettle authors
homepage: https://github.com/fettle-dev/fettle
license: Apache-2.0
description: |-
  Fettle node agent
  Runs health checks on a host and applies host packages. In a Kubernetes
  cluster, it publishes the results as node conditions.
umask: 0o022

# There is no dependency on glibc. Only nvmlprobe needs it, and the agent works on hosts where nvmlprobe cannot run.
depends: [systemd]

contents:
  - {src: "${PACKAGE_BIN}/nodeagent", dst: /usr/bin/nodeagent, expand: true, file_info: {mode: 0o755}}
  - {src: "${PACKAGE_BIN}/fettle-step", dst: /usr/bin/fettle-step, expand: true, file_info: {mode: 0o755}}
  - {src: "${PACKAGE_BIN}/nvmlprobe", dst: /usr/bin/nvmlprobe, expand: true, file_info: {mode: 0o755}}
  - {src: packaging/linux/fettle-slurm-health-check, dst: /usr/bin/fettle-slurm-health-check, file_info: {mode: 0o755}}
  - {src: packaging/systemd/nodeagent.service, dst: /usr/lib/systemd/system/nodeagent.service, file_info: {mode: 0o644}}
  - {dst: /etc/fettle, type: dir, file_info: {mode: 0o755}}
  - {src: packaging/linux/nodeagent.yaml, dst: /etc/fettle/nodeagent.yaml, type: config|noreplace, file_info: {mode: 0o644}}
  - {src: "${PACKAGE_SHARE}/*.8.gz", dst: /usr/share/man/man8/, expand: true, file_info: {mode: 0o644}}
  - {src: "${PACKAGE_SHARE}/nodeagent.bash", dst: /usr/share/bash-completion/completions/nodeagent, expand: true, file_info: {mode: 0o644}}
  - {src: "${PACKAGE_SHARE}/nodeagent.fish", dst: /usr/share/fish/vendor_completions.d/nodeagent.fish, expand: true, file_info: {mode: 0o644}}
  - {src: "${PACKAGE_SHARE}/nodeagent.zsh", dst: /usr/share/zsh/vendor-completions/_nodeagent, expand: true, packager: deb, file_info: {mode: 0o644}}
  - {src: "${PACKAGE_SHARE}/nodeagent.zsh", dst: /usr/share/zsh/site-functions/_nodeagent, expand: true, packager: rpm, file_info: {mode: 0o644}}
  - {src: LICENSE, dst: /usr/share/doc/fettle-nodeagent/copyright, packager: deb, file_info: {mode: 0o644}}
  - {src: LICENSE, dst: /usr/share/licenses/fettle-nodeagent/LICENSE, type: license, packager: rpm, file_info: {mode: 0o644}}
  - {src: "${PACKAGE_LICENSES}/THIRD_PARTY_LICENSES", dst: /usr/share/doc/fettle-nodeagent/THIRD_PARTY_LICENSES, expand: true, packager: deb}
  - {src: "${PACKAGE_LICENSES}/THIRD_PARTY_LICENSES", dst: /usr/share/licenses/fettle-nodeagent/THIRD_PARTY_LICENSES, expand: true, type: license, packager: rpm, file_info: {mode: 0o644}}

rpm:
  buildhost: localhost # keeps the name of the build host out of the package

overrides:
  deb:
    depends: [systemd, init-system-helpers]
    scripts:
      preinstall: packaging/linux/deb/preinst
      postinstall: packaging/linux/deb/postinst
      preremove: packaging/linux/deb/prerm
      postremove: packaging/linux/deb/postrm
  rpm:
    scripts:
      preinstall: packaging/linux/rpm/pre
      postinstall: packaging/linux/rpm/post
      preremove: packaging/linux/rpm/preun
      postremove: packaging/linux/rpm/postun
