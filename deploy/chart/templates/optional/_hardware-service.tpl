{{/*
fettle.hardwareService is empty unless the release acts on hardware that needs service. Without the value, a new installation
does, and any other keeps its state. helm template cannot distinguish the two, so it needs the value.
*/}}
{{- define "fettle.hardwareService" }}
  {{- $value := (.Values.hardwareService).enabled }}
  {{- if kindIs "bool" $value }}
    {{- if $value }}true{{ end }}
  {{- else if include "fettle.connected" . }}
    {{- with lookup "v1" "Namespace" "" "fettle-node-lease" }}
      {{- $ofEarlierChart := lookup "v1" "ConfigMap" "fettle-system" "fettle-chart" | dig "data" "hardwareService" "" }}
      {{- dig "metadata" "annotations" "fettle.dev/hardware-service" $ofEarlierChart . }}
    {{- else }}true{{ end }}
  {{- end }}
{{- end }}

{{/* fettle.applyHardwareService changes the defaults in the spec of the RepairPolicy. Its argument is (list $ SPEC). */}}
{{- define "fettle.applyHardwareService" }}
  {{- $spec := last . }}
  {{- /* Templates cannot read values.yaml, so a hash identifies its rules. --reuse-values keeps those of 0.4.0, the first. */}}
  {{- $defaultRules := has (toJson $spec.rules | sha256sum | trunc 16) (list "5017ded97424ef04" "8ea7635e976e7e93" "ff83df0449f8f717" "857e2b2899872994") }}
  {{- if include "fettle.hardwareService" (first .) }}
    {{- $_ := set $spec "quarantine" (mergeOverwrite (dict "drain" true "autoRelease" true) ($spec.quarantine | default dict)) }}
  {{- else if $defaultRules }}
    {{- $rules := list }}
    {{- range $spec.rules }}
      {{- if not (or .finishJobs (hasPrefix "service-" .name)) }}
        {{- $rules = append $rules . }}
      {{- else if eq .name "gpu-row-remap" }}
        {{- $rules = append $rules (fromYaml "{name: gpu-row-remap, when: [{reasons: [RowRemapPending, GPUNeedsDrainAndReset]}], urgency: Planned, steps: [{reboot: {}}]}") }}
      {{- end }}
    {{- end }}
    {{- $_ := set $spec "rules" $rules }}
  {{- end }}
{{- end }}
