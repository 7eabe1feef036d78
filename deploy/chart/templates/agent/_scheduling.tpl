{{/*
fettle.agentAffinity renders agent.affinity, restricted to the nodes of one DaemonSet. Its argument is that of fettle.daemonSet.
A node needs to match only one term, so each of the user's terms is combined with each of the DaemonSet's.
*/}}
{{- define "fettle.agentAffinity" -}}
{{- $own := list }}
{{- range .withAnyLabel }}
  {{- $own = append $own (list (dict "key" . "operator" "Exists")) }}
{{- else }}
  {{- $expressions := include "fettle.agentlessNodes" $ | fromYamlArray }}
  {{- range $.withoutLabels }}
    {{- $expressions = append $expressions (dict "key" . "operator" "DoesNotExist") }}
  {{- end }}
  {{- $own = list $expressions }}
{{- end }}
{{- $required := "requiredDuringSchedulingIgnoredDuringExecution" }}
{{- $affinity := .root.Values.agent.affinity | default dict | deepCopy }}
{{- $terms := list }}
{{- range $term := dig "nodeAffinity" $required "nodeSelectorTerms" (list dict) $affinity }}
  {{- range $own }}
    {{- $terms = append $terms (set (deepCopy $term) "matchExpressions" (concat . ($term.matchExpressions | default list))) }}
  {{- end }}
{{- end }}
{{- mergeOverwrite $affinity (dict "nodeAffinity" (dict $required (dict "nodeSelectorTerms" $terms))) | toYaml }}
{{- end }}

{{/* fettle.agentAvoidsTaints is empty if the agent tolerates every taint. */}}
{{- define "fettle.agentAvoidsTaints" -}}
{{- with .Values.agent.tolerations }}{{ if not (has (dict "operator" "Exists") .) }}true{{ end }}{{ end }}
{{- end }}

{{/* fettle.agentTolerations renders agent.tolerations, and adds the taints that a node may keep until its agent runs. */}}
{{- define "fettle.agentTolerations" -}}
{{ .Values.agent.tolerations | default (list (dict "operator" "Exists")) | toYaml }}
{{- if include "fettle.agentAvoidsTaints" . }}
- {key: node.kubernetes.io/not-ready, operator: Exists}
- {key: fettle.dev/startup-failed, operator: Exists}
- {key: {{ .Values.packages.runtimeRequiredTaint | default "nodewright.nvidia.com" | regexFind "^[^=:]+" | quote }}, operator: Exists}
{{- end }}
{{- end }}
