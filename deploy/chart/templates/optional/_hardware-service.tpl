{{/*
fettle.hardwareService is empty unless the release acts on hardware that needs service. Without the value, a new installation
does, and any other keeps its state. helm template cannot distinguish the two, so it needs the value.
*/}}
{{- define "fettle.hardwareService" }}
  {{- $value := (.Values.hardwareService).enabled }}
  {{- if kindIs "bool" $value }}
    {{- if $value }}true{{ end }}
  {{- else if .Release.IsUpgrade }}
    {{- lookup "v1" "ConfigMap" "fettle-system" "fettle-chart" | dig "data" "hardwareService" "" }}
  {{- else if include "fettle.connected" . }}
    {{- /* An uninstall leaves the objects, so an install can be an upgrade too. */}}
    {{- $policy := dict }}
    {{- $rule := dict }}
    {{- if .Capabilities.APIVersions.Has "fettle.dev/v1alpha1/RepairPolicy" }}
      {{- $policy = lookup "fettle.dev/v1alpha1" "RepairPolicy" "" "default" }}
    {{- end }}
    {{- if .Capabilities.APIVersions.Has "readiness.node.x-k8s.io/v1alpha1/NodeReadinessRule" }}
      {{- $rule = lookup "readiness.node.x-k8s.io/v1alpha1" "NodeReadinessRule" "" "network-ready" }}
    {{- end }}
    {{- if or (not (or $policy $rule)) (contains `"name":"service-part"` (toJson $policy.spec)) }}true{{ end }}
  {{- end }}
{{- end }}

{{/* fettle.applyHardwareService changes the defaults in the spec of the RepairPolicy. Its argument is (list $ SPEC). */}}
{{- define "fettle.applyHardwareService" }}
  {{- $spec := last . }}
  {{- if include "fettle.hardwareService" (first .) }}
    {{- $_ := set $spec "quarantine" (mergeOverwrite (dict "drain" true "autoRelease" true) ($spec.quarantine | default dict)) }}
  {{- else if include "fettle.isDefault" (list "rules" (toJson $spec.rules)) }}
    {{- $rules := list }}
    {{- range $spec.rules }}
      {{- if not (or .finishJobs (hasPrefix "service-" .name)) }}
        {{- $rules = append $rules . }}
      {{- else if eq .name "gpu-row-remap" }}
        {{- $rules = append $rules (fromYaml "{name: gpu-row-remap, when: [{reasons: [RowRemapPending]}], urgency: Planned, steps: [{reboot: {}}]}") }}
      {{- end }}
    {{- end }}
    {{- $_ := set $spec "rules" $rules }}
  {{- end }}
{{- end }}
