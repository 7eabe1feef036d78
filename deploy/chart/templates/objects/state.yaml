{{- if include "fettle.connected" . }}
{{- $problems := list }}
# What this revision rendered for the policies and the example rules. Only the next upgrade reads it.
apiVersion: v1
kind: ConfigMap
metadata:
  name: fettle-chart
  namespace: fettle-system
  labels: {{ include "fettle.labels" (list $) }}
data:
  hardwareService: {{ include "fettle.hardwareService" . | quote }}
  {{- range concat (list "fleetPolicy" "repairPolicy") (include "fettle.exampleRules" . | fromYaml | keys | sortAlpha) }}
  {{- $plan := dict "root" $ "id" . }}
  {{- include "fettle.plan" $plan }}
  {{- $problems = append $problems $plan.problem }}
  {{- $entry := dict }}
  {{- if $plan.create }}{{ $_ := set $entry "wanted" $plan.wanted }}{{ end }}
  {{- if eq $plan.form "resource" }}{{ $_ := set $entry "rendered" $plan.merged }}{{ end }}
  {{ . }}: {{ toJson $entry | toJson }}
  {{- end }}
{{- with compact $problems }}{{ fail (print "nothing was changed.\n\n" (join "\n\n" .)) }}{{ end }}
{{- end }}
