{{/* fettle.exampleRules lists what no value changes. With optional, a node passes while it does not have the condition. */}}
{{- define "fettle.exampleRules" -}}
gpu-hardware: {condition: fettle.dev/GPUHardwareHealthy, taint: readiness.k8s.io/gpu-hardware, mode: continuous, optional: true}
hardware-service: {condition: fettle.dev/NoServiceNeeded, taint: readiness.k8s.io/hardware-service, mode: continuous, optional: true, maxTainted: 10%}
network-ready: {condition: fettle.dev/NetworkReady, taint: readiness.k8s.io/network, mode: continuous}
storage-bootstrap: {condition: fettle.dev/StorageReady, taint: readiness.k8s.io/storage, mode: bootstrap-only}
{{- end }}

{{/* fettle.exampleRuleSpec renders a spec. Its argument, RULE, is a dict with selector, enabled, newNodes and fixed, an entry above. */}}
{{- define "fettle.exampleRuleSpec" -}}
{{ include "fettle.hashedRuleSpec" . }}
  {{- if eq .fixed.mode "continuous" }}
  maxTainted: {{ .fixed.maxTainted | default "30%" }}
  {{- end }}
{{- end }}

{{/* fettle.exampleRuleFields adds the fields of a spec to a dict. Its argument is (list FIELDS RULE). */}}
{{- define "fettle.exampleRuleFields" }}
  {{- $spec := (include "fettle.exampleRuleSpec" (last .) | fromYaml).spec }}
  {{- include "fettle.flatten" (list (first .) "" (set $spec "dryRun" (not (last .).enabled))) }}
{{- end }}

{{/* fettle.exampleRuleHash identifies the values of a RULE as the chart of 05541c18 does, so the hashed text must not change. */}}
{{- define "fettle.exampleRuleHash" }}
  {{- include "fettle.hashedRuleSpec" . | sha256sum | trunc 16 }}
{{- end }}

{{- define "fettle.hashedRuleSpec" -}}
spec:
  nodeSelector:
    {{- with omit (.selector | default dict) "kubernetes.io/os" }}
    matchLabels: {{- toYaml . | nindent 6 }}
    {{- end }}
    # Every node that runs the agent.
    matchExpressions:
      - {key: kubernetes.io/os, operator: NotIn, values: [windows]}
      {{- include "fettle.agentlessNodes" . | nindent 6 }}
  conditions:
    - type: {{ .fixed.condition }}
      requiredStatus: "True"
      {{- if .fixed.optional }}
      defaultStatus: "True"
      {{- end }}
  taint:
    key: {{ .fixed.taint }}
    value: pending
    effect: NoSchedule
  enforcementMode: {{ .fixed.mode }}
  {{- if and .newNodes (not .fixed.optional) }}
  taintNewNodes: true
  {{- end }}
  {{- if not .enabled }}
  dryRun: true
  {{- end }}
{{- end }}
