# What the code must hold to. The two sets of packages below mirror docs/architecture.md: decisions are pure, and the
# agent stays small by keeping typed clientsets and informers out.
version: "2"
run:
  timeout: 15m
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
    - nilerr
    - noctx
    - revive
    - staticcheck
    - unconvert
    - unparam
    - unused
    - usestdlibvars
    - wastedassign
  settings:
    errcheck:
      # Closing what was only read cannot lose anything.
      exclude-functions:
        - (io.Closer).Close
        - (*os.File).Close
        - (net.Conn).Close
        # There is nobody left to tell that a line could not be printed.
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
    depguard:
      rules:
        pure:
          list-mode: lax
          files:
            - "**/internal/health/*.go"
            - "**/internal/taints/*.go"
            - "**/internal/interrupts/*.go"
            - "**/internal/liveness/*.go"
            - "**/internal/compat/nodewright/*.go"
            - "**/internal/fleet/*.go"
            - "**/internal/objectstatus/*.go"
            - "**/internal/hostplan/*.go"
            - "**/internal/hostplan/manifest/*.go"
            - "**/internal/nodewright/*.go"
            - "**/internal/packages/format/*.go"
            - "**/internal/packages/stages/*.go"
            - "**/internal/reasons/*.go"
            - "**/internal/rollout/*.go"
            - "**/internal/rollout/marks/*.go"
            - "**/internal/rollout/summary/*.go"
            - "**/internal/tolerations/*.go"
            - "!$test"
          deny:
            - pkg: k8s.io/client-go
              desc: a pure package decides; its shell talks to the API server
            - pkg: sigs.k8s.io/controller-runtime
              desc: a pure package decides; its shell talks to the API server
            - pkg: os
              desc: a pure package reads nothing; its shell does
            - pkg: net
              desc: a pure package reaches nothing; its shell does
        agent:
          list-mode: lax
          files:
            - "**/cmd/nodeagent/*.go"
            - "**/internal/agent/*.go"
            - "**/internal/baselines/*.go"
            - "**/internal/child/*.go"
            - "**/internal/config/**/*.go"
            - "**/internal/credential/*.go"
            - "**/internal/endpoints/*.go"
            - "**/internal/heartbeat/*.go"
            - "**/internal/hostfs/*.go"
            - "**/internal/hostlayout/*.go"
            - "**/internal/hostplan/**/*.go"
            - "**/internal/hostwork/**/*.go"
            - "**/internal/interrupts/*.go"
            - "**/internal/kubeclient/*.go"
            - "**/internal/nvidia/**/*.go"
            - "**/internal/packages/**/*.go"
            - "**/internal/pathwatch/*.go"
            - "**/internal/probes/**/*.go"
            - "**/internal/prober/**/*.go"
            - "**/internal/report/*.go"
            - "**/internal/sealing/*.go"
            - "**/internal/statefile/*.go"
            - "**/internal/systemd/*.go"
            - "**/internal/resident/*.go"
            - "**/internal/unixgrpc/*.go"
            - "!$test"
          deny:
            - pkg: k8s.io/client-go/kubernetes
              desc: typed clientsets double the agent's memory; use internal/kubeclient
            - pkg: k8s.io/client-go/informers
              desc: the agent watches one object by name; use internal/kubeclient
            - pkg: k8s.io/client-go/tools/cache
              desc: the agent watches one object by name; use internal/kubeclient
            - pkg: k8s.io/client-go/dynamic
              desc: the agent knows its few types; use internal/kubeclient
            - pkg: sigs.k8s.io/controller-runtime
              desc: controller-runtime is for the controller
        agent-rooms:
          list-mode: lax
          files:
            - "**/cmd/nodeagent/*.go"
            - "**/internal/{agent,baselines,child,config,credential,endpoints,heartbeat,hostfs,kubeclient,nvidia,prober,report,sealing,statefile,systemd}/*.go"
            - "**/internal/probes/**/*.go"
            - "!$test"
          deny:
            - pkg: github.com/fettle-dev/fettle/internal/controller
              desc: the agent does not know the controller
            - pkg: github.com/fettle-dev/fettle/internal/readiness
              desc: the agent does not know the controller
            - pkg: github.com/fettle-dev/fettle/internal/nodewriter
              desc: the agent does not know the controller
            - pkg: github.com/fettle-dev/fettle/internal/taints
              desc: the agent does not know the controller
            - pkg: github.com/fettle-dev/fettle/internal/liveness
              desc: the agent does not know the controller
            - pkg: github.com/fettle-dev/fettle/internal/gates
              desc: the agent does not know the controller
            - pkg: github.com/fettle-dev/fettle/internal/objectstatus
              desc: kstatus is for the controller
        children:
          list-mode: lax
          files:
            - "**/cmd/nodeagent/*.go"
            - "**/internal/{agent,baselines,config,credential,endpoints,heartbeat,hostfs,kubeclient,nvidia,report,sealing,statefile,systemd}/**/*.go"
            - "**/internal/{probes,prober}/**/*.go"
            - "!$test"
          deny:
            - pkg: os/exec
              desc: the agent takes children that internal/child did not start for orphans, and kills them
        controller-rooms:
          list-mode: lax
          files:
            - "**/cmd/controller/*.go"
            - "**/internal/{controller,gates,readiness,nodewriter,objectstatus,hosts,events,taints,fleet,liveness,rulecheck,tolerations}/*.go"
            - "**/internal/webhook/**/*.go"
            - "**/internal/liveness/**/*.go"
            - "!$test"
          deny:
            - pkg: github.com/fettle-dev/fettle/internal/agent
              desc: the controller does not know the agent
            - pkg: github.com/fettle-dev/fettle/internal/config
              desc: the controller does not know the agent
            - pkg: github.com/fettle-dev/fettle/internal/probes
              desc: the controller does not know the agent
            - pkg: github.com/fettle-dev/fettle/internal/health
              desc: the controller does not know the agent
            - pkg: github.com/fettle-dev/fettle/internal/kubeclient
              desc: the controller does not know the agent
        nvml:
          list-mode: lax
          files:
            - $all
            - "!**/internal/nvidia/sampler/*.go"
            - "!**/cmd/nvmlprobe/*.go"
            - "!$test"
          deny:
            - pkg: github.com/NVIDIA/go-nvml
              desc: it needs cgo, and a driver that fails ends its caller; only nvmlprobe links it
            - pkg: github.com/fettle-dev/fettle/internal/nvidia/sampler
              desc: only nvmlprobe samples; the agent asks it through internal/nvidia
        wiring:
          list-mode: lax
          files:
            - "**/internal/**/*.go"
            - "!**/internal/{agent,controller}/*.go"
            - "!$test"
          deny:
            - pkg: github.com/fettle-dev/fettle/internal/agent
              desc: only main knows the wiring
            - pkg: github.com/fettle-dev/fettle/internal/controller
              desc: only main knows the wiring
    forbidigo:
      analyze-types: true
      forbid:
        - pattern: ^time\.(Now|Since|Until|Sleep|After|AfterFunc|Tick|NewTimer|NewTicker)$
          msg: a pure package gets the time as a parameter
        - pattern: ^log\.Fatal.*$
          msg: only main ends the process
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
      # forbidigo's clock rule binds the pure packages only.
      - path-except: internal/(health|taints|fleet|liveness|objectstatus|reasons|rollout|rollout/marks|rollout/summary|tolerations)/[^/]+\.go$
        linters: [forbidigo]
        text: a pure package gets the time as a parameter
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
