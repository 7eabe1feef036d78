{{- /* Helm ignores the namespace of these hooks. It keeps a post-renderer from rejecting them as duplicates. */}}
{{- range $name, $_ := include "fettle.exampleRules" . | fromYaml }}
{{- if eq (include "fettle.adoptionOfRule" (list $ $name)) "recreate" }}
---
{{ include "fettle.exampleRule" (dict "root" $ "name" $name "events" "pre-upgrade") | replace "\nmetadata:\n" "\nmetadata:\n  namespace: fettle-system\n" }}
{{- end }}
{{- end }}
