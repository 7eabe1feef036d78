{{/*
fettle.scrapeJobs renders what to scrape, by job name, for both forms of the scrape configuration. Each job reads the port
"metrics" of the pods whose app.kubernetes.io/name is in names. The alerts and dashboards rely on the labels job and node.
*/}}
{{- define "fettle.scrapeJobs" -}}
{{- $agent := (include "fettle.monitoring" . | fromYaml).agent -}}
fettle-controller:
  names: [controller]
{{- if $agent.enabled }}
fettle-agent:
  names: [nodeagent, nodeagent-gpu]
  labelNode: true
  dropMetrics: {{ toJson $agent.dropMetrics }}
{{- end }}
{{- end }}
