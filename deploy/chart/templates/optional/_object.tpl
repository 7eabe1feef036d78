{{/*
fettle.object renders a policy or an example rule. Its argument is a dict with root, apiVersion, kind, name, component and spec,
which is YAML. With events, the object is a hook that the next revision can adopt.
*/}}
{{- define "fettle.object" -}}
{{- $spec := fromYaml .spec | toJson }}
{{- $labels := dict }}
{{- $annotations := set (include "fettle.keep" . | fromYaml) "fettle.dev/chart-spec" $spec }}
{{- if eq .kind "NodeReadinessRule" }}{{ $_ := set $annotations "fettle.dev/chart-values" (sha256sum $spec | trunc 16) }}{{ end }}
{{- with .events }}
  {{- $labels = dict "app.kubernetes.io/managed-by" "Helm" }}
  {{- $annotations = merge $annotations (include "fettle.ownership" $.root | fromYaml) (dict "helm.sh/hook" .) }}
{{- end -}}
apiVersion: {{ .apiVersion }}
kind: {{ .kind }}
metadata:
  name: {{ .name }}
  labels: {{ include "fettle.labels" (list .root .component $labels) }}
  annotations: {{ toJson $annotations }}
spec: {{- .spec | nindent 2 }}
{{- end }}

{{/* fettle.lacksKind is empty unless the cluster does not serve a kind yet. Its argument is (list $ GROUP/VERSION/KIND). */}}
{{- define "fettle.lacksKind" }}
  {{- if and (not ((first .).Capabilities.APIVersions.Has (last .))) (include "fettle.connected" .) }}true{{ end }}
{{- end }}

{{/* fettle.policy renders a default policy. Its argument is (list $ KIND SPEC). The CRD is missing only in a dry run or with --skip-crds. */}}
{{- define "fettle.policy" }}
  {{- $kind := index . 1 }}
  {{- include "fettle.dropNulls" (last .) }}
  {{- include "fettle.dropRemovedFields" (rest .) }}
  {{- $events := and (include "fettle.lacksKind" (list (first .) (print "fettle.dev/v1alpha1/" $kind))) "post-install,post-upgrade" }}
  {{- include "fettle.object" (dict "root" (first .) "apiVersion" "fettle.dev/v1alpha1" "kind" $kind "name" "default" "component" "controller"
    "spec" (toYaml (last .)) "events" $events) }}
{{- end }}
