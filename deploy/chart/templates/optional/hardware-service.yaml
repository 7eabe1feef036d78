{{- with include "fettle.exampleRule" (dict "root" . "name" "hardware-service") }}
# Keeps new pods off a node whose hardware needs service, such as a failed fan, disk or NVLink fabric. Running pods stay.
{{ . }}
{{- end }}
