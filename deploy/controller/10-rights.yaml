# Generated from deploy/chart by `make generate`. Do not edit.
# The controller patches Nodes but cannot create or delete them. The only Secret that it can read is that of its webhook.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: controller
  namespace: fettle-system
  labels: {app.kubernetes.io/name: controller, app.kubernetes.io/part-of: fettle}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: fettle-controller
  labels: {app.kubernetes.io/name: controller, app.kubernetes.io/part-of: fettle}
rules:
  # Taints, their ownership record, and the conditions of silent agents.
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get, list, watch, patch]
  - apiGroups: [""]
    resources: [nodes/status]
    verbs: [patch]
  # The policy noderecords.fettle.dev requires this permission for the controller's node annotations.
  - apiGroups: [fettle.dev]
    resources: [noderecords]
    verbs: [update]
  # Whether a NodePool lists the taint of autoTaintNewNodes.
  - apiGroups: [karpenter.sh]
    resources: [nodepools]
    verbs: [get]
  # One Host per Node. A patch passes silences and the release of a quarantine on to the agent.
  - apiGroups: [fettle.dev]
    resources: [hosts]
    verbs: [get, list, watch, create, patch, delete]
  - apiGroups: [fettle.dev]
    resources: [hosts/status]
    verbs: [patch]
  # delete limits the history.
  - apiGroups: [fettle.dev]
    resources: [silences]
    verbs: [get, list, watch, delete]
  # Fleet-wide settings and the fleet state.
  - apiGroups: [fettle.dev]
    resources: [fleetpolicies]
    verbs: [get, list, watch]
  - apiGroups: [fettle.dev]
    resources: [fleetpolicies/status]
    verbs: [patch]
  # patch removes the finalizer that the upstream controller left on rules.
  - apiGroups: [readiness.node.x-k8s.io]
    resources: [nodereadinessrules]
    verbs: [get, list, watch, patch]
  - apiGroups: [readiness.node.x-k8s.io]
    resources: [nodereadinessrules/status]
    verbs: [update]
  # To warn if the pods that report a condition do not tolerate the taint that waits for it.
  - apiGroups: [apps]
    resources: [daemonsets]
    verbs: [get, list, watch]
  # To warn if the cluster has an autoscaler that does not know a rule's taint.
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [cluster-autoscaler-status]
    verbs: [list, watch]
  - apiGroups: [apiextensions.k8s.io]
    resources: [customresourcedefinitions]
    resourceNames: [nodepools.karpenter.sh]
    verbs: [list, watch]
  # Rollouts.
  - apiGroups: [nodewright.nvidia.com]
    resources: [nodewrights]
    verbs: [get, list, watch, patch] # patch is for the finalizer
  - apiGroups: [nodewright.nvidia.com]
    resources: [deploymentpolicies]
    verbs: [get, list, watch]
  - apiGroups: [nodewright.nvidia.com]
    resources: [nodewrights/status]
    verbs: [patch]
  - apiGroups: [fettle.dev]
    resources: [hostworks]
    verbs: [get, list, watch, create, patch, delete]
  # The import of Skyhooks and their DeploymentPolicies.
  - apiGroups: [skyhook.nvidia.com]
    resources: [skyhooks]
    verbs: [list, watch, patch] # patch removes the Skyhook operator's finalizer
  - apiGroups: [skyhook.nvidia.com]
    resources: [skyhooks/status]
    verbs: [patch]
  - apiGroups: [skyhook.nvidia.com]
    resources: [deploymentpolicies]
    verbs: [list, watch]
  - apiGroups: [nodewright.nvidia.com]
    resources: [nodewrights, deploymentpolicies]
    verbs: [create, patch]
  - apiGroups: [apiextensions.k8s.io]
    resources: [customresourcedefinitions]
    resourceNames: [skyhooks.skyhook.nvidia.com, deploymentpolicies.skyhook.nvidia.com]
    verbs: [list, watch]
  # patch is for the record that survives a restore, and delete limits the history.
  - apiGroups: [fettle.dev]
    resources: [operations]
    verbs: [get, list, watch, patch, delete]
  - apiGroups: [fettle.dev]
    resources: [operations/status]
    verbs: [patch]
  # Maintenance and repair. patch is for the finalizer and the records, and delete limits the history.
  - apiGroups: [fettle.dev]
    resources: [maintenances]
    verbs: [get, list, watch, create, patch, delete]
  - apiGroups: [fettle.dev]
    resources: [repairpolicies]
    verbs: [get, list, watch, patch]
  - apiGroups: [fettle.dev]
    resources: [maintenances/status, repairpolicies/status]
    verbs: [update]
  # The policy maintenancesteps.fettle.dev requires this permission for the steps that are copied from a RepairPolicy.
  - apiGroups: [fettle.dev]
    resources: [maintenancesteps]
    verbs: [use]
  # Drains evict pods, or delete them if drainConfig asks for that. Rollouts watch their protected pods.
  - apiGroups: [""]
    resources: [pods]
    verbs: [list, watch, delete]
  - apiGroups: [""]
    resources: [pods/eviction]
    verbs: [create]
  # The event of an evicted pod is in the pod's namespace.
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [create]
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [list, watch]
  # Drains wait until the volumes of evicted pods are detached.
  - apiGroups: [storage.k8s.io]
    resources: [volumeattachments]
    verbs: [list, watch]
  - apiGroups: [storage.k8s.io]
    resources: [csinodes]
    verbs: [get]
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    verbs: [get]
  # To detect the CRDs and leader Leases of NodeWright and node-readiness-controller.
  - apiGroups: [apiextensions.k8s.io]
    resources: [customresourcedefinitions]
    resourceNames: [nodewrights.nodewright.nvidia.com, deploymentpolicies.nodewright.nvidia.com]
    verbs: [get, list, watch]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [3c22c1ae.nvidia.com]
    verbs: [list]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [ba65f13e.readiness.node.x-k8s.io]
    verbs: [list, watch]
  # Checked at startup.
  - apiGroups: [""]
    resources: [namespaces]
    resourceNames: [fettle-system, fettle-node-lease]
    verbs: [get]
  # To warn if the node annotations are unprotected.
  - apiGroups: [admissionregistration.k8s.io]
    resources: [validatingadmissionpolicies, validatingadmissionpolicybindings]
    resourceNames: [noderecords.fettle.dev]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: fettle-controller
  labels: {app.kubernetes.io/name: controller, app.kubernetes.io/part-of: fettle}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: fettle-controller}
subjects:
  - {kind: ServiceAccount, name: controller, namespace: fettle-system}
---
# The agents' Leases, and a watchdog Lease that shows whether the controller's watch is current.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: controller
  namespace: fettle-node-lease
  labels: {app.kubernetes.io/name: controller, app.kubernetes.io/part-of: fettle}
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [get, list, watch, create]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [fettle-controller-canary]
    verbs: [update]
---
# The leader Lease and the state of NodeWrights.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: controller
  namespace: fettle-system
  labels: {app.kubernetes.io/name: controller, app.kubernetes.io/part-of: fettle}
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [fettle-controller]
    verbs: [get, update]
  # The active configuration of packages.
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [get, list, watch, create, update, delete]
  # Earlier revisions of NodeWrights.
  - apiGroups: [apps]
    resources: [controllerrevisions]
    verbs: [list, create, delete]
---
# Events about cluster-scoped objects are stored in the namespace default.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: fettle-controller
  namespace: default
  labels: {app.kubernetes.io/name: controller, app.kubernetes.io/part-of: fettle}
rules:
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: controller
  namespace: fettle-node-lease
  labels: {app.kubernetes.io/name: controller, app.kubernetes.io/part-of: fettle}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: controller}
subjects:
  - {kind: ServiceAccount, name: controller, namespace: fettle-system}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: controller
  namespace: fettle-system
  labels: {app.kubernetes.io/name: controller, app.kubernetes.io/part-of: fettle}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: controller}
subjects:
  - {kind: ServiceAccount, name: controller, namespace: fettle-system}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: fettle-controller
  namespace: default
  labels: {app.kubernetes.io/name: controller, app.kubernetes.io/part-of: fettle}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: fettle-controller}
subjects:
  - {kind: ServiceAccount, name: controller, namespace: fettle-system}
