{{- with include "fettle.exampleRule" (dict "root" . "name" "storage-bootstrap") }}
# Keeps pods off a new node until its storage has been healthy once.
{{ . }}
{{- end }}
