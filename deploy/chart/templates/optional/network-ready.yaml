{{- with include "fettle.exampleRule" (dict "root" . "name" "network-ready") }}
# Keeps new pods off a node while its network plugin or service network is broken.
{{ . }}
{{- end }}
