{{/*
These templates render what all pods share. COMPONENT stands for .Values.agent or .Values.controller. Any value can be absent,
because --reuse-values keeps the defaults with which the release was installed.
*/}}

{{/* fettle.image renders the image of a container. Its argument is (list $ COMPONENT NAME). */}}
{{- define "fettle.image" -}}
{{- $root := first . }}
{{- $shared := $root.Values.image }}
{{- $own := (index . 1).image | default dict }}
{{- $registry := $shared.registry }}
{{- if eq $registry "fettle.dev" }}{{ $registry = ($root.Values.global).imageRegistry | default $registry }}{{ end }}
{{- $repository := $own.repository | default (printf "%s/%s" (trimSuffix "/" $registry) (last .)) -}}
image: {{ $repository }}:{{ coalesce $own.tag $shared.tag $root.Chart.AppVersion }}{{ with $own.digest }}@{{ . }}{{ end }}
imagePullPolicy: {{ $own.pullPolicy | default $shared.pullPolicy }}
{{- end }}

{{/* fettle.identity renders the ServiceAccount and the pull secrets of a pod. Its argument is (list $ SERVICE_ACCOUNT). */}}
{{- define "fettle.identity" -}}
{{- $values := (first .).Values }}
{{- $names := list }}
{{- range list $values.image.pullSecrets $values.imagePullSecrets ($values.global).imagePullSecrets | compact }}
  {{- range . }}
    {{- if kindIs "map" . }}{{ $names = append $names .name }}{{ else }}{{ $names = append $names . }}{{ end }}
  {{- end }}
{{- end -}}
serviceAccountName: {{ last . }}
{{- with uniq $names }}
imagePullSecrets:
{{- range . }}
  - name: {{ quote . }}
{{- end }}
{{- end }}
{{- end }}

{{/* fettle.podMetadata renders the labels and annotations of a pod. Its argument is (list $ COMPONENT SELECTOR_LABELS). */}}
{{- define "fettle.podMetadata" -}}
{{- $labels := include "fettle.commonLabels" (first .) | fromJson }}
{{- $annotations := dict }}
{{- range list (first .).Values (index . 1) }}
  {{- $labels = mergeOverwrite $labels (.podLabels | default dict) }}
  {{- $annotations = mergeOverwrite $annotations (.podAnnotations | default dict) }}
{{- end -}}
labels: {{- mergeOverwrite $labels (last .) | toYaml | nindent 2 }}
{{- with $annotations }}
annotations: {{ toJson . }}
{{- end }}
{{- end }}

{{/* fettle.priorityClass renders the priority class of a pod. Its argument is (list $ COMPONENT DEFAULT). */}}
{{- define "fettle.priorityClass" -}}
{{- $values := (first .).Values -}}
priorityClassName: {{ coalesce (index . 1).priorityClassName $values.priorityClassName ($values.global).priorityClassName (last .) | toYaml }}
{{- end }}
