{{- if (.Values.repairPolicy).create }}
{{- $spec := .Values.repairPolicy.spec | default dict | deepCopy }}
{{- $overrides := .Values.repairPolicy.ruleOverrides | default dict }}
{{- $unknown := $overrides }}
{{- range $spec.rules }}{{ $unknown = omit $unknown (toString .name) }}{{ end }}
{{- range $name, $_ := $unknown }}
  {{- fail (printf "repairPolicy.ruleOverrides.%s: repairPolicy.spec.rules has no rule of that name. Correct or remove the key." $name) }}
{{- end }}
{{- include "fettle.applyHardwareService" (list . $spec) }}
{{- range $rule := $spec.rules }}
  {{- range $key, $value := get $overrides (toString .name) | default dict }}{{ $_ := set $rule $key $value }}{{ end }}
{{- end }}
{{- if include "fettle.wouldLoseField" (list . "repairPolicy" "repairpolicies.fettle.dev" "urgencyByClass") }}{{ $spec = omit $spec "urgencyByClass" }}{{ end }}
{{- /* "paused: false" would let an upgrade or a sync end a pause. */}}
{{- if not $spec.paused }}{{ $spec = omit $spec "paused" }}{{ end }}
# Repairs faults of the hardware and of the container runtime. In the mode DryRun, it only counts the nodes that it would repair.
{{ include "fettle.policy" (list . "RepairPolicy" $spec) }}
{{- end }}
