{{- with include "fettle.exampleRule" (dict "root" . "name" "hardware-service") }}
# Keeps new pods off a node that needs service, such as for a failed fan or disk, or that cannot run pods. Running pods stay.
{{ . }}
{{- end }}
