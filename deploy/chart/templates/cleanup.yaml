{{- if .Values.cleanup.enabled }}
{{- $hook := dict "helm.sh/hook" "post-delete" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded,hook-failed" }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: fettle-cleanup
  namespace: fettle-system
  labels: {{ include "fettle.labels" (list $ "cleanup") }}
  annotations: {{- toYaml $hook | nindent 4 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: fettle-cleanup
  labels: {{ include "fettle.labels" (list $ "cleanup") }}
  annotations: {{- toYaml $hook | nindent 4 }}
rules:
  - {apiGroups: [""], resources: [nodes], verbs: [get, list, patch]}
  - {apiGroups: [""], resources: [nodes/status], verbs: [patch]}
  - {apiGroups: [fettle.dev], resources: [noderecords], verbs: [update]}
  - {apiGroups: [fettle.dev], resources: [hosts], verbs: [list, deletecollection]}
  - {apiGroups: [fettle.dev], resources: [hostworks], verbs: [get]}
  - {apiGroups: [fettle.dev], resources: [maintenances], verbs: [get, list, patch]}
  {{- if ne (toString .Values.controller.medik8sLeases) "false" }}
  # For the namespace medik8s-leases, which may not exist when Helm renders this.
  - {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [list, delete]}
  {{- end }}
  - {apiGroups: [nodewright.nvidia.com], resources: [nodewrights], verbs: [get, list, patch]}
  - {apiGroups: [skyhook.nvidia.com], resources: [skyhooks], verbs: [get, list, patch]}
  - {apiGroups: [""], resources: [serviceaccounts], resourceNames: [controller, nodeagent], verbs: [get]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [clusterrolebindings], resourceNames: [fettle-nodeagent], verbs: [get]}
  - {apiGroups: [""], resources: [secrets], resourceNames: [fettle-controller-webhook], verbs: [delete]}
  - {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [fettle-controller], verbs: [delete]}
  - apiGroups: [apiextensions.k8s.io]
    resources: [customresourcedefinitions]
    resourceNames: [nodewrights.nodewright.nvidia.com, skyhooks.skyhook.nvidia.com]
    verbs: [get]
  - apiGroups: [admissionregistration.k8s.io]
    resources: [validatingwebhookconfigurations, mutatingwebhookconfigurations, mutatingadmissionpolicies, mutatingadmissionpolicybindings]
    resourceNames: [nodewrights.fettle.dev, new-nodes.fettle.dev]
    verbs: [delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: fettle-cleanup
  labels: {{ include "fettle.labels" (list $ "cleanup") }}
  annotations: {{- toYaml $hook | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: fettle-cleanup}
subjects:
  - {kind: ServiceAccount, name: fettle-cleanup, namespace: fettle-system}
---
# To delete the requests of external steps.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: fettle-cleanup-remediators
  labels: {{ include "fettle.labels" (list $ "cleanup") }}
  annotations: {{- toYaml $hook | nindent 4 }}
aggregationRule:
  clusterRoleSelectors:
    - matchLabels: {rbac.ext-remediation/aggregate-to-ext-remediation: "true"}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: fettle-cleanup-remediators
  labels: {{ include "fettle.labels" (list $ "cleanup") }}
  annotations: {{- toYaml $hook | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: fettle-cleanup-remediators}
subjects:
  - {kind: ServiceAccount, name: fettle-cleanup, namespace: fettle-system}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: fettle-cleanup
  namespace: fettle-node-lease
  labels: {{ include "fettle.labels" (list $ "cleanup") }}
  annotations: {{- toYaml $hook | nindent 4 }}
rules:
  - {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [deletecollection]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: fettle-cleanup
  namespace: fettle-node-lease
  labels: {{ include "fettle.labels" (list $ "cleanup") }}
  annotations: {{- toYaml $hook | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: fettle-cleanup}
subjects:
  - {kind: ServiceAccount, name: fettle-cleanup, namespace: fettle-system}
{{- if .Capabilities.APIVersions.Has "security.openshift.io/v1" }}
---
{{ include "fettle.scc" (dict "root" $ "name" "fettle-cleanup-scc" "accounts" (list "fettle-cleanup") "annotations" $hook) }}
{{- end }}
---
# The Job runs after Helm has deleted the controller and the agents, so they cannot restore what it removes. It is kept for
# a day because its log lists the nodes that stay cordoned or tainted. Helm could print that log, but Flux's
# helm-controller panics on the annotation that asks for it.
apiVersion: batch/v1
kind: Job
metadata:
  name: fettle-cleanup
  namespace: fettle-system
  labels: {{ include "fettle.labels" (list $ "cleanup") }}
  annotations:
    helm.sh/hook: post-delete
    helm.sh/hook-weight: "1"
    helm.sh/hook-delete-policy: before-hook-creation
    # Argo CD does not replace a post-delete hook that exists, so a kept Job would make the next uninstall skip the cleanup.
    argocd.argoproj.io/hook-delete-policy: HookSucceeded
spec:
  activeDeadlineSeconds: {{ .Values.cleanup.timeoutSeconds }}
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      {{- include "fettle.podMetadata" (list . .Values.controller (dict "app.kubernetes.io/name" "cleanup" "app.kubernetes.io/part-of" "fettle")) | nindent 6 }}
    spec:
      {{- include "fettle.controllerPod" (list . "fettle-cleanup") | nindent 6 }}
      {{- include "fettle.runAnywhere" (dict "leaveAfter" (dict "unreachable" 0)) | nindent 6 }}
      restartPolicy: Never
      # Avoid nodes on which a Fettle pod is still terminating, because they are probably unresponsive.
      affinity:
        {{- with (include "fettle.awayFromGPUs" (list . .Values.controller.affinity) | fromYaml).nodeAffinity }}
        nodeAffinity: {{- toYaml . | nindent 10 }}
        {{- end }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app.kubernetes.io/part-of: fettle}
      containers:
        - name: cleanup
          {{- include "fettle.controllerContainer" . | nindent 10 }}
          args:
            - cleanup
            {{- with .Values.controller.medik8sLeaseNamespace }}
            - --medik8s-lease-namespace={{ . }}
            {{- end }}
            {{- with .Values.packages.runtimeRequiredTaint }}
            - --runtime-required-taint={{ . }}
            {{- end }}
{{- end }}
