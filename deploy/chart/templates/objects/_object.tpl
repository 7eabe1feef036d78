{{/*
fettle.describe adds to a plan what the values give for its id: apiVersion, kind, name, key (in the values), create, labels,
spec (as YAML, with that key), wanted (its fields), and for an example rule also rule.
*/}}
{{- define "fettle.describe" }}
  {{- $values := .root.Values }}
  {{- with get (include "fettle.exampleRules" . | fromYaml) .id }}
    {{- $rule := dict "fixed" . "selector" $values.agent.nodeSelector "enabled" $values.exampleRules.enabled "newNodes" $values.newNodes.enabled }}
    {{- if and (eq $.id "hardware-service") (not (include "fettle.hardwareService" $.root)) }}{{ $_ := set $rule "enabled" false }}{{ end }}
    {{- $_ := merge $ (dict "apiVersion" "readiness.node.x-k8s.io/v1alpha1" "kind" "NodeReadinessRule" "name" $.id "key" "exampleRules") }}
    {{- $_ = set $ "rule" $rule }}
    {{- $_ = set $ "create" (and $values.exampleRules.create $values.crds.readiness) }}
    {{- $_ = set $ "labels" (include "fettle.labels" (list $.root)) }}
    {{- $_ = set $ "spec" (include "fettle.exampleRuleSpec" $rule) }}
    {{- include "fettle.exampleRuleFields" (list $.wanted $rule) }}
  {{- else }}
    {{- $policy := get $values .id | default dict }}
    {{- $spec := $policy.spec | default dict | deepCopy }}
    {{- if eq .id "repairPolicy" }}{{ include "fettle.applyHardwareService" (list .root $spec) }}{{ end }}
    {{- $_ := merge . (dict "apiVersion" "fettle.dev/v1alpha1" "kind" (title .id) "name" "default" "key" .id) }}
    {{- $_ = set . "create" $policy.create }}
    {{- $_ = set . "labels" (include "fettle.labels" (list .root "controller")) }}
    {{- $_ = set . "spec" (print "spec:" (toYaml $spec | nindent 2)) }}
    {{- include "fettle.flatten" (list .wanted "" $spec) }}
  {{- end }}
{{- end }}

{{/* fettle.object renders a policy or an example rule. Its argument is a dict with root, id and comment, a list of lines. */}}
{{- define "fettle.object" }}
{{- include "fettle.plan" . }}
{{- if .form }}
{{- range .comment }}
# {{ . }}
{{- end }}
apiVersion: {{ .apiVersion }}
kind: {{ .kind }}
metadata:
  name: {{ .name }}
{{- if include "fettle.connected" .root }}
  {{- include "fettle.objectMetadata" . | nindent 2 }}
    {{- if eq .form "hook" }}
    helm.sh/hook: {{ .events }}
    {{- /* Helm has no policy that never deletes, but any value replaces its default. */}}
    helm.sh/hook-delete-policy: {{ if .recreate }}before-hook-creation{{ else }}never{{ end }}
    {{- end }}
spec: {{- include "fettle.unflatten" .merged | fromJson | toYaml | nindent 2 }}
{{- else }}
  labels: {{ .labels }}
{{ .spec }}
{{- end }}
{{- end }}
{{- end }}

{{/* fettle.objectMetadata renders the labels and annotations of a plan's object, with which Helm can adopt it. */}}
{{- define "fettle.objectMetadata" -}}
labels: {{ set (fromYaml .labels) "app.kubernetes.io/managed-by" "Helm" | toJson }}
annotations:
  meta.helm.sh/release-name: {{ quote .root.Release.Name }}
  meta.helm.sh/release-namespace: {{ quote .root.Release.Namespace }}
  helm.sh/resource-policy: keep
  fettle.dev/chart-spec: {{ include "fettle.unflatten" .wanted | toJson }}
  {{- with .rule }}
  fettle.dev/chart-values: {{ include "fettle.exampleRuleHash" . | quote }}
  {{- end }}
{{- end }}
