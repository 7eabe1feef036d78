{{/*
fettle.compare finds the fields in which the mappings wanted and live differ. before has what earlier values gave. The result
is JSON: changes has the wanted value of each field that is still as before, and edits the live value of the others. Fields that
only live has count only with whole, because Helm otherwise leaves them.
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
    {{- else if eq $json.before $json.live }}
      {{- $_ := set $result.changes $key $field.wanted }}
    {{- else }}
      {{- $_ := set $result.edits $key $field.live }}
    {{- end }}
  {{- end }}
  {{- toJson $result }}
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
