# Fettle always runs in the namespace fettle-system, whichever namespace holds the Helm release. The namespace and the names of
# the objects are fixed, because the controller, the agents and the admission policies identify each other by them.

# For `condition: fettle.enabled` in a parent chart. Helm does not run the cleanup Job when it drops a dependency, so run
# `controller cleanup` afterwards; see docs/install/uninstall.md.
enabled: true

# Labels for all objects and pods.
commonLabels: {}
# Settings of all pods. The same keys under agent and controller take precedence.
podLabels: {}
podAnnotations: {}
# Empty selects system-node-critical for the agent and system-cluster-critical for the controller.
priorityClassName: ""
# Added to image.pullSecrets, for example [{name: pull}].
imagePullSecrets: []

# Of a parent chart's global values, Fettle uses commonLabels, imagePullSecrets, imageRegistry and priorityClassName. Its own
# values take precedence.
global: {}

image:
  # The images are <registry>/nodeagent:<tag> and <registry>/controller:<tag>.
  registry: fettle.dev
  # Empty selects the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  # Names of Secrets in fettle-system for pulling these two images.
  pullSecrets: []

agent:
  # The content of nodeagent.yaml; see docs/reference/configuration.md. The chart checks keys, types and ranges; for a full
  # check, use `nodeagent config validate FILE`.
  config: {}
  # More files in /etc/fettle of the pod, by name, such as those of node-problem-detector.
  extraFiles: {}
  # Prefixes of condition types besides fettle.dev/ that your checks publish, for example "example.com/".
  conditionPrefixes: []
  # The --api-audiences of the API server. Agents in systemd units then get no tokens for other services. Empty allows any.
  tokenAudiences: []
  # More environment variables, for example HTTPS_PROXY.
  env: []
  # Adds the capability SYS_CHROOT. Checks need it to run the host's programs and to read its journal.
  hostCommands: false
  nodeSelector:
    kubernetes.io/os: linux
  resources:
    requests: {cpu: 10m, memory: 32Mi}
    limits: {memory: 128Mi}
  # The SELinux type that may read the host's files and call systemd, except on Bottlerocket. Hosts without SELinux ignore it.
  seLinuxType: spc_t
  # Overrides of image, which may also set pullPolicy. The repository includes the registry. A digest starts with sha256:.
  image: {repository: "", tag: "", digest: ""}
  podLabels: {}
  podAnnotations: {}
  priorityClassName: ""
  extraVolumes: []
  extraVolumeMounts: []
  # A required node affinity cannot be combined with exampleRules.enabled; use nodeSelector then.
  affinity: {}
  # Empty tolerates every taint. A list must include the taints of your rules, and cannot be combined with exampleRules.enabled.
  # The chart adds the not-ready and runtime-required taints.
  tolerations: []
  # Empty replaces 10 % of the pods at a time.
  updateStrategy: {}
  serviceAccount:
    annotations: {}
    # Set this if agents run as systemd units, so that their tokens work again after a reinstall. An uninstall then keeps the
    # ServiceAccount without its permissions, and the admission policies that restrict it.
    keep: false

gpu:
  # Runs the agent on GPU nodes in a privileged pod with /dev and the host's PID namespace. NVML and the gpu-processes check
  # need that; without it, fettle.dev/GPUReady is Unknown.
  enabled: true
  # A node with any of these labels is a GPU node. An empty list means every node.
  nodeLabels:
    - nvidia.com/gpu.present
    - cloud.google.com/gke-accelerator
    - kubernetes.azure.com/accelerator
    - k8s.amazonaws.com/accelerator
    - eks.amazonaws.com/instance-gpu-name
    - karpenter.k8s.aws/instance-gpu-name

controller:
  replicas: 2
  # More flags; see `controller --help`.
  args: []
  env: []
  nodeSelector:
    kubernetes.io/os: linux
  # Do not add readiness taints or the cordon here. The standby covers nodes that have them.
  tolerations:
    - {key: node-role.kubernetes.io/control-plane, operator: Exists, effect: NoSchedule}
    - {key: CriticalAddonsOnly, operator: Exists}
  resources:
    requests: {cpu: 20m, memory: 64Mi}
    limits: {memory: 1280Mi}
  # Overrides of image, which may also set pullPolicy. The repository includes the registry. A digest starts with sha256:.
  image: {repository: "", tag: "", digest: ""}
  podLabels: {}
  podAnnotations: {}
  priorityClassName: ""
  extraVolumes: []
  extraVolumeMounts: []
  # The standby and the cleanup Job use its nodeAffinity too.
  affinity: {}
  # Empty spreads the replicas over nodes. labelSelector defaults to the replicas.
  topologySpreadConstraints: []
  # The strategy of the Deployment "controller". Empty selects a rolling update.
  updateStrategy: {}
  # Set minAvailable or maxUnavailable; the default is maxUnavailable: 1. The standby does not count.
  podDisruptionBudget:
    enabled: false
  serviceAccount:
    annotations: {}
  # Set this if the API server cannot reach pod addresses, as on EKS with an overlay network. Each replica then needs a node
  # of its own, apart from the standby's, with free ports 8080, 8081 and webhookPort.
  hostNetwork: false
  # The standby listens on this port of its node. OpenShift reserves 9443 on nodes, so the chart replaces it with 9439 there.
  webhookPort: 9443
  # Lets the controller delete Nodes, which the step replace needs.
  deleteNodes: false
  # The keys of the Node labels and annotations that the step provider may set. A provider's repair can erase local disks.
  providerKeys: []
  # Lets the controller hold the node Leases of medik8s, so that medik8s does not fence a node that Fettle reboots. This needs
  # cluster-wide permission for Leases, which an admission policy limits.
  medik8sLeases: true
  # The namespace of those Leases, if medik8s runs with LEASE_NAMESPACE. Empty means medik8s-leases.
  medik8sLeaseNamespace: ""
  # The standby uses the host network. It leads only while no other replica can.
  standby:
    enabled: true
    # A port on the loopback interface of its node.
    healthPort: 9441
    # Empty tolerates every taint. For EKS node group upgrades, see docs/install/platforms.md.
    tolerations: []
    # Merged into the default, which prefers the node of another replica.
    affinity: {}

# The validating webhook for NodeWrights and DeploymentPolicies. If it is off and newNodes uses no webhook, the controller gets
# no port, Service or permissions for webhooks.
webhook:
  enabled: true

# The FleetPolicy "default". Set create to false if you write your own. The chart never deletes a policy or a rule.
# Keep pauses out of the values; kubectl fettle sets and ends them.
fleetPolicy:
  create: true
  spec:
    disruption:
      maxUnavailable: 10%
      # NVLink racks; see docs/guides/racks.md.
      # topologyKey: nvidia.com/gpu.clique
      # wholeRacks: true
    healthGate:
      timeout: 10m
    # Pods that must finish before a drain. Without any, rollouts evict jobs. values-gpu-fleet.yaml covers the common schedulers.
    # protectedPods:
    #   - matchExpressions: [{key: batch.kubernetes.io/job-name, operator: Exists}]
    # When rollouts and planned maintenance may start; see docs/guides/maintenance.md.
    # windows:
    #   - {name: weekend, days: [Sat, Sun], start: "22:00", duration: 6h, timeZone: Europe/Berlin}
    # freezes:
    #   - {name: year-end, from: "2026-12-23T00:00:00Z", until: "2027-01-04T00:00:00Z"}
    # Labels that keep other controllers off a node while Fettle drains or reboots it.
    # optOutLabels:
    #   k8saas.nvidia.com/ManagedByNVSentinel: "false"

# The RepairPolicy "default".
repairPolicy:
  create: true
  # Fields of single rules by name, because setting spec.rules replaces them all. For example: {runtime: {steps: [{reboot: {}}]}}
  ruleOverrides: {}
  # Tests the GPUs under load for a minute in the repairs and releases of the rules gpu-broken, gpu-reboot, gpu-driver, gpu-row-remap and
  # service-reboot.
  testGPUs: true
  spec:
    # DryRun only counts the nodes that would be repaired. The other modes are Approve and Automatic.
    mode: DryRun
    # Control plane nodes are left out unless the selector names their label.
    nodeSelector:
      matchLabels: {kubernetes.io/os: linux}
    # The first rule that matches a node applies. If its steps do not work, the node is quarantined.
    rules:
      - name: gpu-broken
        when: [{reasons: [XidFatal, RowRemapFailed, SRAMThresholdExceeded, GPUMemoryUnrepairable, GPUTestFailed]}]
        steps: [{quarantine: {}}]
      - name: gpu-reboot
        when:
          - reasons: [XidRebootRequired, XidResetRequired, GPUFellOffTheBus, GPULost, GPUNeedsReboot, GPUNeedsReset]
          - reasons: [AMDGPULost, NeuronHardwareError]
          - {reasons: [NVMLHung, GPUInterruptFault, GPUUnknownError], for: 5m}
          - {reasons: [GPUMissing, NVLinkDown, FabricFailed], for: 10m}
        steps: [{reboot: {}}]
      # These also occur while a driver is installed, so the rule waits longer than that takes.
      - name: gpu-driver
        when: [{reasons: [DriverLibraryMismatch, NVMLFailed, CUDAFailed, FabricNotReady, InfiniBandDriverMissing], for: 30m}]
        steps: [{reboot: {}}]
      # container-runtime stands for the unit that the node uses, such as containerd, crio or rke2-agent.
      - name: runtime
        when: [{reasons: [RuntimeUnreachable, RuntimeNotReady, RuntimeFailing], for: 2m}]
        steps: [{restartUnits: {units: [container-runtime]}}, {reboot: {}}]
      # The remaining rules are for nodes that need service.
      - name: service-part
        when:
          - {reasons: [FanFailed, PowerSupplyFailed, GPUOverheating, GPUPowerBrake], for: 5m}
          - {reasons: [InfiniBandFlapping, InfiniBandPortErrors, NVLinkRecovering, NVLinkErrors], for: 5m}
          - reasons: [NVMeCriticalWarning, TooManyRowsRemapped, ECCErrorsOverLife, XidReplaceAdvised, GPUSlow]
        finishJobs: true
        steps: [{quarantine: {}}]
      - name: gpu-row-remap
        when: [{reasons: [RowRemapPending, PageRetirementPending, GPURepairPending, GPUNeedsDrainAndReset]}]
        finishJobs: true
        steps: [{reboot: {}}]
      - name: service-reboot
        when:
          - reasons: [ECCErrors, CorrectedECCStorm, XidResetAdvised, GPUNeedsPeersDrained, AMDGPUUncorrectableError]
          - {reasons: [GPUCountLow, GPURejected, NVSwitchCountLow, NVLinkReduced, PCIeLinkNarrow, PCIeLinkSlow], for: 10m}
          - {reasons: [InfiniBandPortLost, InfiniBandPortsMissing, InfiniBandPortSlow, RoCEGIDMissing], for: 10m}
          - {reasons: [NVLinkDetectionFailed, FabricDegraded], for: 15m}
        finishJobs: true
        steps: [{reboot: {}}]
      # Neither time nor a reboot cures these, so the node must not return by itself.
      - name: service-host
        when: [{reasons: [HardwareError, MemoryErrorsUncorrected]}, {reasons: [SystemDiskFailed], for: 5m}]
        steps: [{quarantine: {}}]
      - name: service-disk
        when: [{reasons: [ArrayFailed, DiskMissing, StorageDeviceLost, DataDiskFailed], for: 5m}]
        steps: [{quarantine: {}}]
      # NVIDIA's device plugin withholds a GPU after most Xids, even harmless ones, until it or the kubelet restarts. The node
      # works, so it stays open, and a relapse only waits for the end of the probation.
      - name: gpu-device-plugin
        when: [{reasons: [GPUsNotAllocatable], for: 10m}]
        urgency: Planned
        whenIdle: true
        finishJobs: true
        steps: [{restartUnits: {units: [kubelet]}}]
        verify: {probation: 1h}
      # A reboot checks a filesystem and mounts it again. Jobs do not work without that of the kubelet or the images.
      - name: service-filesystem
        when: [{reasons: [DataFilesystemFailed], for: 2m}]
        steps: [{reboot: {}}]
      - name: service-kernel
        when:
          - reasons: [KernelOops, KernelUnreliable, GPUDriverStuck]
          - {reasons: [SystemFilesystemFailed], for: 2m}
        finishJobs: true
        steps: [{reboot: {}}]
    # Both of these default to true.
    # quarantine:
    #   # Drains a quarantined node after its jobs, or at once if it is broken.
    #   drain: true
    #   # Verifies and returns a node when its faulty part has been replaced.
    #   autoRelease: true

packages:
  # Lets packages use Secrets and ConfigMaps of fettle-system in their env.
  readSecrets: false
  # The name of a Secret in fettle-system for pulling package images. It implies readSecrets.
  imagePullSecret: ""
  # The taint of nodes that wait for a NodeWright with runtimeRequired. Empty selects
  # nodewright.nvidia.com=runtime-required:NoSchedule.
  runtimeRequiredTaint: ""

# An admission policy for the packages of NodeWrights, Skyhooks and repair steps; see docs/operations/security.md.
packagePolicy:
  enabled: false
  # Deny, Warn or Audit.
  mode: Deny
  # Rules by name. If there are any, each package must match one that applies to the user. For example:
  #   platform:
  #     subjects: [{kind: Group, name: platform-admins}]
  #     registries: ['ghcr\.io']
  allow: {}
  # A package that matches one of these is rejected for every user. For example: [{images: ['.*/shellscript']}]
  deny: []

newNodes:
  # Taints Nodes as they are created, for rules with taintNewNodes.
  enabled: false
  # policy, webhook, or auto: the admission policy if the cluster supports it.
  method: auto

# The rules network-ready, gpu-hardware, hardware-service and storage-bootstrap.
exampleRules:
  # false leaves existing rules as they are, also if they are enforced.
  create: true
  # The rules are in dry run until this is true.
  enabled: false
  # Settings of single rules by name: maxTainted, limitPerFault, for, regateOnReboot, enforcementMode (only continuous) and
  # nodeSelector, which narrows the nodes of agent.nodeSelector. For example: {gpu-hardware: {limitPerFault: false, maxTainted: 40%}}
  ruleOverrides: {}

crds:
  # false installs no CRD. Apply deploy/crds and deploy/nodewright before each install and upgrade. Existing CRDs are kept.
  enabled: true
  # Set one of these to false to leave the CRDs to NodeWright or to node-readiness-controller.
  nodewright: true
  readiness: true
  # The legacy kinds Skyhook and DeploymentPolicy of skyhook.nvidia.com; see docs/migrate/skyhook.md. Their objects are imported
  # even if this is false and the CRDs come from elsewhere.
  skyhook: false
  # Replaces the CRDs that one of those projects installed; see docs/install/upgrade.md.
  takeOver: false

# Scrape configuration, alert rules and Grafana dashboards; see docs/operations/monitoring.md.
monitoring:
  # Also opens agent.port on every node and standbyPort on one. They serve metrics without authentication.
  enabled: false
  # true creates PodMonitors and a PrometheusRule. false creates the ConfigMap fettle-prometheus with files for a plain
  # Prometheus. auto selects true if the cluster has the CRDs of the Prometheus Operator.
  operator: auto
  # The labels by which your Prometheus selects those objects, for example {release: kube-prometheus-stack}.
  labels: {}
  interval: 30s
  agent:
    # Without the agents' metrics, the alerts about single nodes never fire and the node dashboard is empty.
    enabled: true
    port: 9190
    # A regular expression for names of metrics that are not stored. The alerts and dashboards do not use these.
    dropMetrics: fettle_.*_bucket
  standbyPort: 9442
  alerts:
    enabled: true
    # Added to every alert, for example {team: platform}.
    labels: {}
    # Changes by alert name, for example {FettleRolloutStalled: {for: 6h, severity: info}, FettlePackageDrift: {enabled: false}}.
    overrides: {}
    # The address of your copy of docs/operations/runbooks.md. Empty selects the project's.
    runbookURL: ""
  dashboards:
    enabled: true
    # The namespace, labels and annotations by which Grafana's sidecar finds the ConfigMap fettle-dashboards.
    namespace: fettle-system
    labels: {grafana_dashboard: "1"}
    annotations: {}

# The Job that removes Fettle's taints, conditions and finalizers after helm uninstall. Its pod has the controller's settings,
# except for the priority class and the extra volumes, which the uninstall may have deleted.
cleanup:
  enabled: true
  # Raise this for thousands of nodes, and keep it below the --timeout of helm uninstall.
  timeoutSeconds: 120
