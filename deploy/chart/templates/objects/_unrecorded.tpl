{{/* These templates handle an object without a record of its values: one of the chart of 05541c18, or the user's own. */}}

{{/*
fettle.isDefault is empty unless a field has a default of values.yaml, which templates cannot read. Its argument is
(list PATH JSON). The hashes are those of the default repair rules of the released charts and of this one.
*/}}
{{- define "fettle.isDefault" }}
  {{- $defaults := dict "mode" `"DryRun"` "nodeSelector" `{"matchLabels":{"kubernetes.io/os":"linux"}}`
    "disruption" "{}" "disruption maxUnavailable" `"10%"` "healthGate" "{}" "healthGate timeout" `"10m"` }}
  {{- if or (eq (get $defaults (first .)) (last .)) (has (last . | sha256sum | trunc 16) (list "65dea259b088f4d6" "92c293e443437493" "66b132c3cf29f720" "5017ded97424ef04")) }}true{{ end }}
{{- end }}

{{/*
fettle.inferPolicyValues fills in the last values of a plan. A field that nobody has edited still has them. A default never
replaces an edit, or the repair rules.
*/}}
{{- define "fettle.inferPolicyValues" }}
  {{- range $path, $json := .actual }}
    {{- /* The API server has defaults for drainConfig. */}}
    {{- if not (or $.foreign (include "fettle.edited" (list $ $path)) (hasPrefix "drainConfig " $path)) }}
      {{- $_ := set $.last $path $json }}
    {{- end }}
  {{- end }}
  {{- range $path, $json := .wanted }}
    {{- if and (include "fettle.isDefault" (list $path $json)) (or (eq $path "rules") (not (hasKey $.last $path))) }}
      {{- $_ := set $.last $path $json }}
    {{- end }}
  {{- end }}
{{- end }}

{{/* fettle.inferRuleValues fills in the last values of a plan: those that give the rule's hash, or else those of its spec. */}}
{{- define "fettle.inferRuleValues" }}
  {{- $spec := .live.spec }}
  {{- $found := dict "selector" $spec.nodeSelector.matchLabels "enabled" (not $spec.dryRun) "newNodes" $spec.taintNewNodes }}
  {{- range $selector := list .rule.selector $found.selector dict }}
    {{- range $enabled := list true false }}
      {{- range $newNodes := list true false }}
        {{- $values := dict "selector" $selector "enabled" $enabled "newNodes" $newNodes "fixed" $.rule.fixed }}
        {{- if eq (include "fettle.exampleRuleHash" $values) (get $.live.metadata.annotations "fettle.dev/chart-values") }}
          {{- $found = $values }}
        {{- end }}
      {{- end }}
    {{- end }}
  {{- end }}
  {{- include "fettle.exampleRuleFields" (list .last (set $found "fixed" .rule.fixed)) }}
{{- end }}

{{/* fettle.isCautious is empty if a change of a policy might allow more disruption. Its argument is (list PATH FROM TO). */}}
{{- define "fettle.isCautious" }}
  {{- $path := first . }}
  {{- $from := index . 1 | trimAll `"` }}
  {{- $to := last . | trimAll `"` }}
  {{- if not $to }}
  {{- else if eq $path "mode" }}
    {{- if or (eq $to "DryRun") (eq $from "Automatic") }}true{{ end }}
  {{- else if eq $path "disruption maxUnavailable" }}
    {{- $sameUnit := eq (hasSuffix "%" $from) (hasSuffix "%" $to) }}
    {{- if and $sameUnit (lt (trimSuffix "%" $to | atoi) (trimSuffix "%" $from | atoi)) }}true{{ end }}
  {{- else if has $path (list "windows" "freezes") }}
    {{- if not $from }}true{{ end }}
  {{- else if or (eq $path "healthGate timeout") (hasPrefix "optOutLabels" $path) }}true
  {{- end }}
{{- end }}
