# The agent's configuration. Check a file with `nodeagent config validate FILE` before you apply it.
apiVersion: v1
kind: ConfigMap
metadata:
  name: nodeagent-config
  namespace: fettle-system
  labels: {{ include "fettle.labels" (list $ "nodeagent") }}
data:
  {{- range $name, $text := .Values.agent.extraFiles }}
  {{ toJson $name }}: {{ toJson $text }}
  {{- end }}
  {{- with .Values.agent.config | default dict | deepCopy }}
  {{- include "fettle.dropNulls" . }}
  nodeagent.yaml: {{ toYaml . | toJson }}
  {{- else }}
  nodeagent.yaml: |
    # heartbeat:
    #   interval: 10s
    #   leaseDuration: 40s
    # checks:
    #   - name: root-filesystem
    #     spaceDegradedPercent: 15
  {{- end }}
