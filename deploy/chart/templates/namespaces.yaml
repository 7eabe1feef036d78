{{- /*
Helm refuses to install over a namespace that it did not create for this release, and creates the release's own namespace
itself. NOTES.txt prints the command that labels such a namespace.
*/}}
{{- $live := lookup "v1" "Namespace" "" "fettle-system" }}
{{- $owner := printf "%s/%s" (dig "metadata" "annotations" "meta.helm.sh/release-namespace" "" $live) (dig "metadata" "annotations" "meta.helm.sh/release-name" "" $live) }}
{{- if and (ne .Release.Namespace "fettle-system") (or (not $live) (eq $owner (printf "%s/%s" .Release.Namespace .Release.Name))) }}
# The agent's pod mounts the host's root filesystem, so the namespace must admit privileged pods. helm uninstall keeps the
# namespace because it holds the user's Secrets and the configuration of packages.
apiVersion: v1
kind: Namespace
metadata:
  name: fettle-system
  labels: {{ include "fettle.labels" (list $ (dict "pod-security.kubernetes.io/enforce" "privileged")) }}
  annotations: {{- include "fettle.keep" . | nindent 4 }}
{{- end }}
---
# One Lease per agent. helm uninstall keeps the namespace, so that a new install need not wait for its deletion.
apiVersion: v1
kind: Namespace
metadata:
  name: fettle-node-lease
  labels: {{ include "fettle.labels" (list $) }}
  annotations: {{- include "fettle.keep" . | nindent 4 }}
    {{- if include "fettle.connected" . }}
    {{- /* The next revision reads these, also after an uninstall. */}}
    {{- if not (include "fettle.lacksKind" (list . "fettle.dev/v1alpha1/RepairPolicy")) }}
    fettle.dev/objects-adopted: {{ dict "fleetPolicy" (.Values.fleetPolicy).create "repairPolicy" (.Values.repairPolicy).create
      "exampleRules" (and .Values.exampleRules.create .Values.crds.readiness) | toJson | quote }}
    {{- end }}
    {{- if include "fettle.rulesAreHooks" . }}
    fettle.dev/rule-hooks: {{ include "fettle.exampleRulesHash" . | quote }}
    {{- end }}
    {{- end }}
