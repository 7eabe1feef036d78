{{/* fettle.alerts renders a Prometheus rule file: the groups in files/alerts, with the values of monitoring.alerts applied. */}}
{{- define "fettle.alerts" -}}
{{- $settings := (include "fettle.monitoring" . | fromYaml).alerts }}
{{- $groups := list }}
{{- $names := list }}
{{- range $path, $_ := .Files.Glob "files/alerts/*.yaml" }}
{{- range ($.Files.Get $path | fromYaml).groups }}
  {{- $rules := list }}
  {{- range .rules }}
    {{- $names = append $names .alert }}
    {{- $override := get $settings.overrides .alert | default dict }}
    {{- $rule := mergeOverwrite . (pick $override "for") (dict "labels" $settings.labels) (dict "labels" (pick $override "severity")) }}
    {{- if $settings.runbookURL }}
      {{- $_ := set $rule.annotations "runbook_url" (printf "%s#%s" $settings.runbookURL (lower .alert)) }}
    {{- end }}
    {{- if dig "enabled" true $override }}
      {{- $rules = append $rules $rule }}
    {{- end }}
  {{- end }}
  {{- if $rules }}
    {{- $groups = append $groups (set . "rules" $rules) }}
  {{- end }}
{{- end }}
{{- end }}
{{- range $name, $_ := $settings.overrides }}
  {{- if not (has $name $names) }}
    {{- fail (printf "monitoring.alerts.overrides: there is no alert %s; use one of %s" $name (join ", " $names)) }}
  {{- end }}
{{- end }}
{{- toYaml (dict "groups" $groups) }}
{{- end }}
