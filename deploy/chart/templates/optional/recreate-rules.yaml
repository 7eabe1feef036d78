{{- /*
Without server-side apply, Helm does not write a custom resource that it adopts. If the rules were hooks in the previous revision
and their values have changed, these hooks therefore recreate them first. Helm ignores their namespace, which keeps a post-renderer
from rejecting them as duplicates.
*/}}
{{- $previous := lookup "v1" "Namespace" "" "fettle-node-lease" }}
{{- $hash := dig "metadata" "annotations" "fettle.dev/rule-hooks" "" $previous }}
{{- if and $hash (ne $hash (include "fettle.exampleRulesHash" .)) (not (include "fettle.serverSide" (list $ $previous))) }}
{{- range $name, $_ := include "fettle.exampleRules" . | fromYaml }}
---
{{ include "fettle.exampleRule" (dict "root" $ "name" $name "events" "pre-upgrade") | replace "\nmetadata:\n" "\nmetadata:\n  namespace: fettle-system\n" }}
{{- end }}
{{- end }}
