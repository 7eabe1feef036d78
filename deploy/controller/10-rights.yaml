# What the controller may do. It patches Nodes and never creates or deletes one; it reads leases of agents and of nobody
# else, but two; it has no right to read Secrets, but one that 25-webhook.yaml names. What it reads for objects that rules
# require, pods among it, is in 15-objects.yaml.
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
  # Taints, the record of who owns them, and conditions of silent agents.
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get, list, watch, patch]
  - apiGroups: [""]
    resources: [nodes/status]
    verbs: [patch]
  # The annotations by which it remembers; the policy in 16-policies.yaml keeps everybody else from them.
  - apiGroups: [fettle.dev]
    resources: [noderecords]
    verbs: [update]
  # One Host for each Node; those of older Nodes go.
  - apiGroups: [fettle.dev]
    resources: [hosts]
    verbs: [get, list, watch, create, delete]
  - apiGroups: [fettle.dev]
    resources: [hosts/status]
    verbs: [patch]
  # What people decided about silence, and the verdict on the fleet.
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
  # Whether the pods that report conditions tolerate the taints that wait for them.
  - apiGroups: [apps]
    resources: [daemonsets]
    verbs: [get, list, watch]
  # What is to be done on hosts, and how far it has come.
  - apiGroups: [nodewright.nvidia.com]
    resources: [nodewrights]
    verbs: [get, list, watch, patch] # the finalizer alone
  - apiGroups: [nodewright.nvidia.com]
    resources: [deploymentpolicies]
    verbs: [get, list, watch]
  - apiGroups: [nodewright.nvidia.com]
    resources: [nodewrights/status]
    verbs: [patch]
  - apiGroups: [fettle.dev]
    resources: [hostworks]
    verbs: [get, list, watch, create, patch, delete]
  # What people ask for once; gone a day after it was done.
  - apiGroups: [fettle.dev]
    resources: [operations]
    verbs: [get, list, watch, delete]
  - apiGroups: [fettle.dev]
    resources: [operations/status]
    verbs: [patch]
  # Drains: pods leave a node before it is interrupted, by eviction, or past their budgets where drainConfig says so.
  - apiGroups: [""]
    resources: [pods]
    verbs: [list, delete]
  - apiGroups: [""]
    resources: [pods/eviction]
    verbs: [create]
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [list]
  # … and their volumes are detached, but for those that pods use which stay, and those whose driver is not there.
  - apiGroups: [storage.k8s.io]
    resources: [volumeattachments]
    verbs: [list, watch]
  - apiGroups: [storage.k8s.io]
    resources: [csinodes]
    verbs: [get]
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    verbs: [get]
  # Whose that is: the definitions of the kinds, and the lease by which the controller of NodeWright elects its leader. Whose the
  # rules are, by the lease of the node readiness controller.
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
  # It looks whether its namespaces are there.
  - apiGroups: [""]
    resources: [namespaces]
    resourceNames: [fettle-system, fettle-node-lease]
    verbs: [get]
  # It looks whether its annotations are protected, and says so if not.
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
# The leases of the agents, and one of its own among them, whose renewals it has to see come back.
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
# Its own leader lease, and the configurations of packages.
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
  # What packages are configured with.
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [get, list, watch, create, update]
  # What NodeWrights said before.
  - apiGroups: [apps]
    resources: [controllerrevisions]
    verbs: [list, create, delete]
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
# Events about Nodes, which are in no namespace, are kept in the namespace default.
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
  name: fettle-controller
  namespace: default
  labels: {app.kubernetes.io/name: controller, app.kubernetes.io/part-of: fettle}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: fettle-controller}
subjects:
  - {kind: ServiceAccount, name: controller, namespace: fettle-system}
