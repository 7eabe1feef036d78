# Lint configuration. The depguard rules enforce docs/development/architecture.md: packages that make decisions do no I/O, the agent
# starts processes only through internal/host/subprocess, and only nvmlprobe links NVML.
version: "2"
run:
  timeout: 30m
  tests: true
  relative-path-mode: gomod
linters:
  default: none
  enable:
    - bodyclose
    - contextcheck
    - copyloopvar
    - depguard
    - errcheck
    - errorlint
    - forbidigo
    - gocritic
    - govet
    - ineffassign
    - misspell
    - modernize
    - nilerr
    - noctx
    - paralleltest
    - revive
    - staticcheck
    - unconvert
    - unparam
    - unused
    - usestdlibvars
    - wastedassign
  settings:
    errcheck:
      # Closing something that was only read cannot lose data.
      exclude-functions:
        - (io.Closer).Close
        - (*os.File).Close
        - (net.Conn).Close
        # A failure to print cannot be reported anywhere.
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
    depguard:
      rules:
        pure:
          list-mode: lax
          files:
            - "**/internal/{gpunames,health,interrupts,nodewright,nodewright/manifest,reasons}/*.go"
            - "**/internal/agent/work/plan/*.go"
            - "**/internal/controller/liveness/*.go"
            - "**/internal/decide/**/*.go"
            - "**/internal/plugin/forecast/*.go"
            - "**/internal/packages/{adopt,format,stages}/*.go"
            - "!$test"
          deny:
            - pkg: k8s.io/client-go
              desc: a pure package must not call the API server; do that in the I/O layer
            - pkg: sigs.k8s.io/controller-runtime
              desc: a pure package must not call the API server; do that in the I/O layer
            - pkg: os
              desc: a pure package must not access the OS; do that in the I/O layer
            - pkg: net
              desc: a pure package must not use the network; do that in the I/O layer
        children:
          list-mode: lax
          files:
            - "**/cmd/nodeagent/*.go"
            - "**/internal/{agent,host,probes,statefile}/**.go"
            - "**/internal/nodewright/sealing/*.go"
            - "!**/internal/host/subprocess/*.go"
            - "!$test"
          deny:
            - pkg: os/exec
              desc: use internal/host/subprocess; the agent kills other child processes as orphans
        nvml:
          list-mode: lax
          files:
            - $all
            - "!**/internal/host/nvidia/sampler/*.go"
            - "!**/cmd/nvmlprobe/*.go"
            - "!$test"
          deny:
            - pkg: github.com/NVIDIA/go-nvml
              desc: only nvmlprobe may link NVML, because it needs cgo and a faulty driver crashes the caller
            - pkg: github.com/fettle-dev/fettle/internal/host/nvidia/sampler
              desc: only nvmlprobe may sample GPUs; the agent queries it through internal/host/nvidia
    forbidigo:
      analyze-types: true
      forbid:
        - pattern: ^time\.(Now|Since|Until|Sleep|After|AfterFunc|Tick|NewTimer|NewTicker)$
          msg: a pure package gets the time as a parameter
        - pattern: ^log\.Fatal.*$
          msg: only main may exit the process
    paralleltest:
      ignore-missing-subtests: true # the fixture makes them parallel
    revive:
      rules:
        - name: blank-imports
        - name: context-as-argument
        - name: dot-imports
        - name: error-return
        - name: error-strings
        - name: errorf
        - name: exported
          arguments: [disableStutteringCheck]
        - name: increment-decrement
        - name: indent-error-flow
        - name: package-comments
        - name: range
        - name: receiver-naming
        - name: superfluous-else
        - name: time-naming
        - name: unreachable-code
        - name: unused-parameter
        - name: var-declaration
    staticcheck:
      checks: ["all", "-ST1000", "-ST1003", "-ST1020", "-ST1021", "-ST1022"]
  exclusions:
    generated: strict
    rules:
      # forbidigo's clock rule applies only to the pure packages.
      - path-except: internal/(health|reasons|controller/liveness|decide/.+)/[^/]+\.go$
        linters: [forbidigo]
        text: a pure package gets the time as a parameter
      # One serial scenario would leave a CPU idle.
      - path-except: internal/controller/scenarios/
        linters: [paralleltest]
      - path: _test\.go$
        linters: [forbidigo, errcheck, noctx, unparam, contextcheck]
      # API types: constants of an enum are documented by their type.
      - path: api/
        linters: [revive]
        text: "exported: exported const"
formatters:
  enable: [gofmt, goimports]
  settings:
    goimports:
      local-prefixes: [github.com/fettle-dev/fettle]
