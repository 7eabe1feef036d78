{{/* fettle.crdJob renders the Job that upgrades CRDs which are not part of the release. Its argument is (list $ NAMES). */}}
{{- define "fettle.crdJob" -}}
{{- $root := first . }}
{{- $hook := dict "helm.sh/hook" "pre-install,pre-upgrade" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
{{- $metadata := dict "name" "fettle-crds" "labels" (include "fettle.labels" (list $root "crds") | fromYaml) "annotations" $hook }}
{{- $namespaced := merge (dict "namespace" "fettle-system") $metadata -}}
apiVersion: v1
kind: ServiceAccount
metadata: {{ toJson $namespaced }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {{ toJson $metadata }}
rules:
  - {apiGroups: [apiextensions.k8s.io], resources: [customresourcedefinitions], resourceNames: {{ toJson (last .) }}, verbs: [patch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {{ toJson $metadata }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: fettle-crds}
subjects:
  - {kind: ServiceAccount, name: fettle-crds, namespace: fettle-system}
{{- if $root.Capabilities.APIVersions.Has "security.openshift.io/v1" }}
---
{{ include "fettle.scc" (dict "root" $root "name" "fettle-crds" "accounts" (list "fettle-crds") "annotations" $hook) }}
{{- end }}
---
apiVersion: batch/v1
kind: Job
metadata: {{ merge (dict "annotations" (dict "helm.sh/hook-weight" "1")) $namespaced | toJson }}
spec:
  # Less than Helm's default timeout, so that the Job does not run after the upgrade has failed.
  activeDeadlineSeconds: 280
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      {{- include "fettle.podMetadata" (list $root $root.Values.controller (dict "app.kubernetes.io/name" "crds" "app.kubernetes.io/part-of" "fettle")) | nindent 6 }}
    spec:
      {{- include "fettle.controllerPod" (list $root "fettle-crds") | nindent 6 }}
      {{- include "fettle.runAnywhere" (dict "leaveAfter" (dict "unreachable" 0)) | nindent 6 }}
      restartPolicy: Never
      {{- $affinity := mergeOverwrite (include "fettle.standbyAffinity" . | fromYaml) (pick ($root.Values.controller.affinity | default dict) "nodeAffinity") }}
      affinity: {{ include "fettle.awayFromGPUs" (list $root $affinity) | fromYaml | toJson }}
      containers:
        - name: crds
          {{- include "fettle.controllerContainer" $root | nindent 10 }}
          args: {{ prepend (last .) "upgrade-crds" | toJson }}
{{- end }}
