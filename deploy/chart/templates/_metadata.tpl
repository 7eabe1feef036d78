{{/* fettle.commonLabels is the user's labels for all objects, as JSON. A parent chart's cannot replace those of selectors. */}}
{{- define "fettle.commonLabels" -}}
{{- $global := omit ((.Values.global).commonLabels | default dict) "app.kubernetes.io/name" "app.kubernetes.io/component" "app.kubernetes.io/part-of" }}
{{- range $key, $value := $global }}{{ $_ := set $global $key (toString $value) }}{{ end }}
{{- mergeOverwrite $global (.Values.commonLabels | default dict) | toJson }}
{{- end }}

{{/*
fettle.labels renders the labels of an object as a YAML mapping on one line. Its argument is a list of $ and, optionally, the
value of app.kubernetes.io/name and dicts of more labels.
*/}}
{{- define "fettle.labels" -}}
{{- $labels := include "fettle.commonLabels" (first .) | fromJson }}
{{- $pairs := list "app.kubernetes.io/part-of: fettle" }}
{{- range rest . | compact }}
  {{- if kindIs "string" . }}
    {{- $pairs = prepend $pairs (print "app.kubernetes.io/name: " .) }}
  {{- else }}
    {{- $labels = mergeOverwrite $labels . }}
  {{- end }}
{{- end }}
{{- range $key, $value := $labels }}
  {{- $pairs = append $pairs (printf "%s: %s" (quote $key) (quote $value)) }}
{{- end }}
{{- printf "{%s}" (join ", " $pairs) }}
{{- end }}

{{/* fettle.keep renders the annotations that keep Helm, Argo CD and Flux from pruning or deleting an object. */}}
{{- define "fettle.keep" -}}
helm.sh/resource-policy: keep
argocd.argoproj.io/sync-options: Prune=false,Delete=false
kustomize.toolkit.fluxcd.io/prune: disabled
{{- end }}

{{/* fettle.ownership renders the annotations with which Helm adopts an object. It also needs the label managed-by. */}}
{{- define "fettle.ownership" -}}
meta.helm.sh/release-name: {{ quote .Release.Name }}
meta.helm.sh/release-namespace: {{ quote .Release.Namespace }}
{{- end }}

{{/* fettle.serverSide is empty unless Helm writes a live object with server-side apply. Its argument is (list $ KEPT_OBJECT). */}}
{{- define "fettle.serverSide" }}
  {{- if not (hasPrefix "v3." (first .).Capabilities.HelmVersion.Version) }}
    {{- range dig "metadata" "managedFields" list (last .) }}
      {{- if and (eq .operation "Apply") (contains "f:helm.sh/resource-policy" (toJson .fieldsV1)) }}true{{ end }}
    {{- end }}
  {{- end }}
{{- end }}
