{{- if (.Values.repairPolicy).create }}
{{- $spec := .Values.repairPolicy.spec | default dict | deepCopy }}
{{- $overrides := .Values.repairPolicy.ruleOverrides | default dict }}
{{- $unknown := $overrides }}
{{- range $spec.rules }}{{ $unknown = omit $unknown (toString .name) }}{{ end }}
{{- range $name, $_ := $unknown }}
  {{- fail (printf "repairPolicy.ruleOverrides.%s: repairPolicy.spec.rules has no rule of that name. Correct or remove the key." $name) }}
{{- end }}
{{- /* These defaults are not in values.yaml, because --reuse-values ignores that file. A null still turns them off. */}}
{{- $_ := set $spec "quarantine" (mergeOverwrite (dict "drain" true "autoRelease" true) ($spec.quarantine | default dict)) }}
{{- range $rule := $spec.rules }}
  {{- range $key, $value := get $overrides (toString .name) | default dict }}{{ $_ := set $rule $key $value }}{{ end }}
  {{- if and $.Values.repairPolicy.testGPUs (not (hasKey ($spec.verify | default dict) "testGPUs")) (has $rule.name (list "gpu-broken" "gpu-reboot" "gpu-driver" "gpu-row-remap" "service-reboot")) }}
    {{- $_ := set $rule "verify" (merge (deepCopy ($rule.verify | default dict)) (dict "testGPUs" dict)) }}
  {{- end }}
{{- end }}
{{- /* "paused: false" would let an upgrade or a sync end a pause. */}}
{{- if not $spec.paused }}{{ $spec = omit $spec "paused" }}{{ end }}
# Repairs faults of the hardware and of the container runtime. In the mode DryRun, it only counts the nodes that it would repair.
{{ include "fettle.policy" (list . "RepairPolicy" $spec) }}
{{- end }}
