{{- with include "fettle.exampleRule" (dict "root" . "name" "hardware-service") }}
# Keeps new pods off a node whose hardware needs service, such as a failed fan or a flapping port. Running pods stay.
{{ . }}
{{- end }}
