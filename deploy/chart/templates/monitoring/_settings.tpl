{{/*
fettle.monitoring renders the values under monitoring as YAML, with operator resolved to true or false. A part is enabled only
if monitoring is. It repeats the defaults, which apply to a value that is null.
*/}}
{{- define "fettle.monitoring" -}}
{{- $values := .Values.monitoring | default dict }}
{{- $enabled := dig "enabled" false $values }}
{{- $operator := dig "operator" "auto" $values | toString }}
{{- $apis := .Capabilities.APIVersions }}
{{- $installed := and ($apis.Has "monitoring.coreos.com/v1/PodMonitor") ($apis.Has "monitoring.coreos.com/v1/PrometheusRule") }}
enabled: {{ $enabled }}
operator: {{ eq $operator "auto" | ternary $installed $operator }}
labels: {{ merge (dict) (dig "labels" dict $values) (dict "app.kubernetes.io/part-of" "fettle") | toJson }}
interval: {{ dig "interval" "30s" $values }}
agent:
  enabled: {{ and $enabled (dig "agent" "enabled" true $values) }}
  port: {{ dig "agent" "port" 9190 $values }}
  dropMetrics: {{ dig "agent" "dropMetrics" "fettle_.*_bucket" $values | toJson }}
standbyPort: {{ dig "standbyPort" 9442 $values }}
alerts:
  enabled: {{ and $enabled (dig "alerts" "enabled" true $values) }}
  labels: {{ dig "alerts" "labels" dict $values | toJson }}
  overrides: {{ dig "alerts" "overrides" dict $values | toJson }}
  runbookURL: {{ dig "alerts" "runbookURL" "" $values | toJson }}
dashboards:
  enabled: {{ and $enabled (dig "dashboards" "enabled" true $values) }}
  namespace: {{ dig "dashboards" "namespace" "fettle-system" $values | toJson }}
  labels: {{ dig "dashboards" "labels" (dict "grafana_dashboard" "1") $values | toJson }}
  annotations: {{ dig "dashboards" "annotations" dict $values | toJson }}
{{- end }}
