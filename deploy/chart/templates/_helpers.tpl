{{/* fettle.connected is empty unless lookup works. It does not under helm template, which Argo CD uses. */}}
{{- define "fettle.connected" -}}
{{- if lookup "v1" "Namespace" "" "kube-system" }}true{{ end }}
{{- end }}

{{/* fettle.newNodes is "policy", "webhook" or empty. */}}
{{- define "fettle.newNodes" -}}
{{- if not .Values.newNodes.enabled }}
{{- else if ne .Values.newNodes.method "auto" }}{{ .Values.newNodes.method }}
{{- else if .Capabilities.APIVersions.Has "admissionregistration.k8s.io/v1/MutatingAdmissionPolicy" }}policy
{{- else }}webhook
{{- end }}
{{- end }}

{{/*
fettle.webhookPort is the port of the controller's webhooks, or empty if none is in use. On the nodes of OpenShift, 9443 belongs
to the recovery controller of kube-controller-manager.
*/}}
{{- define "fettle.webhookPort" -}}
{{- $controller := .Values.controller }}
{{- $onHost := or $controller.standby.enabled $controller.hostNetwork }}
{{- $reserved := and $onHost (eq (int $controller.webhookPort) 9443) (.Capabilities.APIVersions.Has "security.openshift.io/v1") }}
{{- if or .Values.webhook.enabled (eq (include "fettle.newNodes" .) "webhook") }}
{{- if $reserved }}9439{{ else }}{{ $controller.webhookPort }}{{ end }}
{{- end }}
{{- end }}

{{/* fettle.agentlessNodes are selector expressions that exclude nodes which cannot run a DaemonSet. */}}
{{- define "fettle.agentlessNodes" -}}
- {key: eks.amazonaws.com/compute-type, operator: NotIn, values: [fargate]}
- {key: type, operator: NotIn, values: [virtual-kubelet]}
{{- end }}

{{/*
fettle.checkCRDOwner fails if a CRD belongs to another project, unless crds.takeOver is set. Fettle's CRDs are in the category
"fettle". Its argument is (list $ NAME KEY), where KEY is the CRD's value under crds.
*/}}
{{- define "fettle.checkCRDOwner" -}}
{{- $name := index . 1 }}
{{- $switch := last . }}
{{- $live := lookup "apiextensions.k8s.io/v1" "CustomResourceDefinition" "" $name }}
{{- if and $live (not (has "fettle" (dig "spec" "names" "categories" list $live))) (not (first .).Values.crds.takeOver) }}
{{- fail (printf "CustomResourceDefinition %s belongs to another project. To leave it alone, add --set crds.%s=false. To replace it and keep its objects, add --set crds.takeOver=true --take-ownership, and with Helm 4 also --force-conflicts." $name $switch) }}
{{- end }}
{{- end }}

{{/*
fettle.repairVariables renders variables for an admission policy on Maintenances and RepairPolicies. It must follow the
variables spec and oldSpec.
*/}}
{{- define "fettle.repairVariables" -}}
# Pausing a RepairPolicy and lowering its mode are always possible. Any other change can bring its steps to more nodes.
- name: sameReach
  expression: >-
    request.operation == 'UPDATE'
    && variables.spec.all(k, k in ['paused', 'mode'] || k in variables.oldSpec && variables.spec[k] == variables.oldSpec[k])
    && variables.oldSpec.all(k, k in ['paused', 'mode'] || k in variables.spec)
    && (variables.spec.mode == variables.oldSpec.mode || variables.spec.mode == 'DryRun' || variables.oldSpec.mode == 'Automatic')
# The spec and its rules can each have steps and a verify package.
- name: parts
  expression: "[variables.spec] + variables.spec.?rules.orValue([])"
{{- end }}

{{/* fettle.installsCRDs is empty if crds.enabled is false. */}}
{{- define "fettle.installsCRDs" -}}
{{- if ne (toString .Values.crds.enabled) "false" }}true{{ end }}
{{- end }}

{{/* fettle.dropNulls removes the null values of a nested mapping. Helm leaves those that override no default, as with --reuse-values. */}}
{{- define "fettle.dropNulls" }}
  {{- range $key, $value := . }}
    {{- if kindIs "invalid" $value }}{{ $_ := unset $ $key }}{{ else if kindIs "map" $value }}{{ include "fettle.dropNulls" $value }}{{ end }}
  {{- end }}
{{- end }}

{{/* fettle.getPath renders a field as JSON, "unset" if its parent lacks it, or nothing without a parent. Its argument is (list MAPPING PATH). */}}
{{- define "fettle.getPath" }}
  {{- $parent := first . }}
  {{- $keys := splitList "." (last .) }}
  {{- range initial $keys }}{{ $parent = get ($parent | default dict) . }}{{ end }}
  {{- if $parent }}{{ hasKey $parent (last $keys) | ternary (get $parent (last $keys) | toJson) "unset" }}{{ end }}
{{- end }}

{{/* fettle.setPath sets a field of a nested mapping. Its argument is (list MAPPING PATH VALUE). */}}
{{- define "fettle.setPath" }}
  {{- $value := last . }}
  {{- range splitList "." (index . 1) | reverse }}{{ $value = dict . $value }}{{ end }}
  {{- $_ := mergeOverwrite (first .) $value }}
{{- end }}
