{{/* fettle.exampleRules lists the rules. With optional, a node passes while it does not have the condition. */}}
{{- define "fettle.exampleRules" -}}
gpu-hardware: {condition: fettle.dev/GPUHardwareHealthy, taint: readiness.k8s.io/gpu-hardware, mode: continuous, optional: true}
hardware-service: {condition: fettle.dev/NoServiceNeeded, taint: readiness.k8s.io/hardware-service, mode: continuous, optional: true}
network-ready: {condition: fettle.dev/NetworkReady, taint: readiness.k8s.io/network, mode: continuous}
storage-bootstrap: {condition: fettle.dev/StorageReady, taint: readiness.k8s.io/storage, mode: bootstrap-only}
{{- end }}

{{/*
fettle.rulesAreHooks is empty unless this revision installs the CRD of the rules, and so cannot have them in its manifest. Helm
deletes a hook before it runs it again, and the controller keeps the rule's taints meanwhile.
*/}}
{{- define "fettle.rulesAreHooks" }}
  {{- if .Values.crds.readiness }}{{ include "fettle.lacksKind" (list . "readiness.node.x-k8s.io/v1alpha1/NodeReadinessRule") }}{{ end }}
{{- end }}

{{/* fettle.exampleRule renders a rule, or nothing. Its argument is a dict with root, name and, optionally, the events of a hook. */}}
{{- define "fettle.exampleRule" }}
  {{- if and .root.Values.exampleRules.create .root.Values.crds.readiness }}
    {{- $events := and (include "fettle.rulesAreHooks" .root) "post-install,post-upgrade,post-rollback" }}
    {{- include "fettle.object" (merge (dict "apiVersion" "readiness.node.x-k8s.io/v1alpha1" "kind" "NodeReadinessRule"
      "spec" (include "fettle.exampleRuleSpec" .) "events" $events) .) }}
  {{- end }}
{{- end }}

{{/*
fettle.adoptionOfRule is how changed values reach a rule that was a hook in the previous revision. Without server-side apply, Helm
does not write a custom resource that it adopts. The result is then "recreate", or "patch" if that would lose an edit. Its argument
is (list $ NAME).
*/}}
{{- define "fettle.adoptionOfRule" }}
  {{- $root := first . }}
  {{- $previous := lookup "v1" "Namespace" "" "fettle-node-lease" }}
  {{- $hash := dig "metadata" "annotations" "fettle.dev/rule-hooks" "" $previous }}
  {{- $skipsWrites := and $hash (not (include "fettle.serverSide" (list $root $previous))) }}
  {{- $served := $root.Capabilities.APIVersions.Has "readiness.node.x-k8s.io/v1alpha1/NodeReadinessRule" }}
  {{- if and $skipsWrites $served (ne $hash (include "fettle.exampleRulesHash" $root)) }}
    {{- $generation := lookup "readiness.node.x-k8s.io/v1alpha1" "NodeReadinessRule" "" (last .) | dig "metadata" "generation" 1 }}
    {{- gt (int $generation) 1 | ternary "patch" "recreate" }}
  {{- end }}
{{- end }}

{{/* fettle.exampleRulesHash identifies what the values give for all rules. */}}
{{- define "fettle.exampleRulesHash" }}
  {{- $text := include "fettle.commonLabels" . }}
  {{- range $name, $_ := include "fettle.exampleRules" . | fromYaml }}
    {{- $text = print $text (include "fettle.exampleRuleSpec" (dict "root" $ "name" $name)) }}
  {{- end }}
  {{- sha256sum $text | trunc 16 }}
{{- end }}

{{- define "fettle.exampleRuleSpec" -}}
{{- $values := .root.Values }}
{{- $rule := get (include "fettle.exampleRules" . | fromYaml) .name }}
{{- $override := get ($values.exampleRules.ruleOverrides | default dict) .name | default dict | deepCopy }}
{{- include "fettle.dropNulls" $override }}
{{- $mode := $override.enforcementMode | default $rule.mode -}}
nodeSelector:
  {{- with omit ($values.agent.nodeSelector | default dict) "kubernetes.io/os" }}
  matchLabels: {{- toYaml . | nindent 4 }}
  {{- end }}
  # Every node that runs the agent.
  matchExpressions:
    - {key: kubernetes.io/os, operator: NotIn, values: [windows]}
    {{- include "fettle.agentlessNodes" . | nindent 4 }}
    {{- /* An override only narrows the selector, because a node without an agent would stay tainted. */}}
    {{- range $key, $value := ($override.nodeSelector).matchLabels }}
    - {{ dict "key" $key "operator" "In" "values" (list $value) | toJson }}
    {{- end }}
    {{- range ($override.nodeSelector).matchExpressions }}
    - {{ toJson . }}
    {{- end }}
conditions:
  - type: {{ $rule.condition }}
    requiredStatus: "True"
    {{- if $rule.optional }}
    defaultStatus: "True"
    {{- end }}
    {{- with $override.for }}
    for: {{ toJson . }}
    {{- end }}
taint:
  key: {{ $rule.taint }}
  value: pending
  effect: NoSchedule
enforcementMode: {{ $mode }}
{{- if and $values.newNodes.enabled (not $rule.optional) }}
taintNewNodes: true
{{- end }}
dryRun: {{ not $values.exampleRules.enabled }}
{{- $fields := dict }}
{{- if eq $mode "continuous" }}{{ $fields = dict "limitPerFault" true }}{{ end }}
{{- range $key, $value := pick $override "maxTainted" "limitPerFault" "regateOnReboot" }}{{ $_ := set $fields $key $value }}{{ end }}
{{- with $fields }}
{{ toYaml . }}
{{- end }}
{{- end }}
