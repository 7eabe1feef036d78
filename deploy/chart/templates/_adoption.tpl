{{/*
fettle.compare finds the fields in which the mappings wanted and live differ. before has what earlier values gave, or its
checksums. The result is JSON: changes has the wanted value of each field that is still as before, and edits the live value of the
others. Fields that only live has count only with whole, because Helm otherwise leaves them.
*/}}
{{- define "fettle.compare" }}
  {{- $result := dict "edits" dict "changes" dict }}
  {{- range list "wanted" "live" "before" }}{{ if not (kindIs "map" (get $ .)) }}{{ $_ := set $ . dict }}{{ end }}{{ end }}
  {{- range $key := keys .wanted .before (ternary dict .live (empty .whole)) | uniq }}
    {{- $field := dict "whole" (or $.whole (has $key (list "nodeSelector" "podNonInterruptLabels"))) }}
    {{- $json := dict }}
    {{- range list "wanted" "live" "before" }}
      {{- $_ := set $field . (index $ . $key) }}
      {{- $_ = set $json . (index $ . $key | toJson | replace `,"urgency":"Urgent"` "") }}{{/* a default of the API server */}}
    {{- end }}
    {{- if eq $json.wanted $json.live }}
    {{- else if kindIs "map" $field.live }}
      {{- range $kind, $fields := include "fettle.compare" $field | fromJson }}{{ if $fields }}{{ $_ := set (get $result $kind) $key $fields }}{{ end }}{{ end }}
    {{- else if has $json.before (list $json.live (sha256sum $json.live | trunc 16 | toJson)) }}
      {{- $_ := set $result.changes $key $field.wanted }}
    {{- else }}
      {{- $_ := set $result.edits $key $field.live }}
    {{- end }}
  {{- end }}
  {{- toJson $result }}
{{- end }}

{{/*
fettle.earlierSpec is the spec that earlier values gave an object, as JSON. Its argument is (list LIVE WANTED_SPEC). The chart of
0.2.0 kept no record, and ignored changes to the values of a policy, so every difference counts as an edit there.
*/}}
{{- define "fettle.earlierSpec" }}
  {{- $live := first . }}
  {{- $spec := dig "metadata" "annotations" "fettle.dev/chart-spec" "{}" $live | fromJson }}
  {{- $isRule := eq $live.kind "NodeReadinessRule" }}
  {{- $unedited := eq (int $live.metadata.generation) 1 }}
  {{- if and (not $spec) $isRule $unedited }}
    {{- $spec = pick $live.spec "nodeSelector" "dryRun" "taintNewNodes" }}
  {{- else if not $spec }}
    {{- $spec = omit (last .) "maxTainted" "limitPerFault" "protectedPods" "quarantine" "urgencyByClass" }}
    {{- with $spec.disruption }}{{ $_ := set $spec "disruption" (omit . "soundNodesOnly") }}{{ end }}
    {{- range $live.metadata.managedFields }}
      {{- $fields := toJson .fieldsV1 | replace `"f:` `"` | fromJson }}
      {{- if and (eq .operation "Apply") (dig "metadata" "annotations" "helm.sh/hook" nil $fields | kindIs "map") }}{{ $spec = merge (deepCopy $spec) ($fields.spec | default dict) }}{{ end }}
    {{- end }}
  {{- end }}
  {{- /* Later charts kept the defaults of 0.2.0: no maxTainted, and repair rules that may follow the chart in a dry run. */}}
  {{- if and $unedited (not ($live.spec).maxTainted) }}{{ $_ := unset $spec "maxTainted" }}{{ end }}
  {{- if and (eq (toString ($live.spec).mode) "DryRun") (toJson $live.spec.rules | replace `,"urgency":"Urgent"` "" | sha256sum | hasPrefix "65dea259b088f4d6") }}
    {{- $_ := set $spec "rules" $live.spec.rules }}
  {{- end }}
  {{- toJson $spec }}
{{- end }}

{{- define "fettle.adoptionAdvice" -}}
the release was not changed. With this chart, only the values decide the policies, the example rules and the agent's configuration.
{{- with .values }}
{{ range $.findings }}
- {{ . }}
{{- end }}

To keep what the cluster has, add these values, and remove any --set that overrides them. A later upgrade can change them{{ if $.force }}, with --force-conflicts{{ end }}.

{{ toYaml . }}
{{- end }}
{{- with .commands }}

To prepare the existing objects, run:
{{ join "\n" . | nindent 4 }}
{{- end }}

Then try again{{ if .force }} with --force-conflicts{{ end }}.
{{- if contains ":null" (toJson .values) }} Use --reset-then-reuse-values, because --reuse-values can ignore a null.{{ end }}
{{- end }}
