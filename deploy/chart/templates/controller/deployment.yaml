{{- $webhookPort := include "fettle.webhookPort" . }}
{{- $selector := dict "app.kubernetes.io/name" "controller" "app.kubernetes.io/part-of" "fettle" }}
# These replicas do not tolerate readiness taints or the cordon. They are scheduled to healthy nodes, and a drain evicts them
# like other pods. While none of them can run, the standby leads.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: controller
  namespace: fettle-system
  labels: {{ include "fettle.labels" (list $ "controller") }}
spec:
  replicas: {{ .Values.controller.replicas }}
  strategy:
    {{- $strategy := .Values.controller.updateStrategy | default dict }}
    {{- if or $strategy.rollingUpdate (eq (toString $strategy.type) "Recreate") }}
    {{- toYaml $strategy | nindent 4 }}
    {{- else if .Values.controller.hostNetwork }}
    rollingUpdate: {maxSurge: 0, maxUnavailable: 1}
    {{- else }}
    {{- /* Server-side apply can change the type to Recreate only if it owns these defaults. */}}
    rollingUpdate: {maxSurge: 25%, maxUnavailable: 25%}
    {{- end }}
  selector:
    matchLabels: {app.kubernetes.io/name: controller, app.kubernetes.io/part-of: fettle}
  template:
    metadata:
      {{- include "fettle.podMetadata" (list . .Values.controller $selector) | nindent 6 }}
    spec:
      {{- include "fettle.controllerPod" (list . "controller") | nindent 6 }}
      {{- include "fettle.priorityClass" (list . .Values.controller "system-cluster-critical") | nindent 6 }}
      {{- if .Values.controller.hostNetwork }}
      hostNetwork: true
      dnsPolicy: Default
      {{- end }}
      tolerations:
        - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
        - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
        {{- with .Values.controller.tolerations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      affinity: {{- include "fettle.awayFromGPUs" (list . .Values.controller.affinity) | nindent 8 }}
      topologySpreadConstraints:
        {{- $byNode := dict "maxSkew" 1 "topologyKey" "kubernetes.io/hostname" "whenUnsatisfiable" "ScheduleAnyway" }}
        {{- range .Values.controller.topologySpreadConstraints | default (list $byNode) }}
        {{- set (deepCopy .) "labelSelector" (.labelSelector | default (dict "matchLabels" $selector)) | list | toYaml | nindent 8 }}
        {{- end }}
      containers:
        - name: controller
          {{- include "fettle.controllerContainer" . | nindent 10 }}
          args:
            - --metrics-bind-address=:8080
            - --health-probe-bind-address=:8081
            {{- include "fettle.controllerArgs" . | nindent 12 }}
          ports:
            - {name: metrics, containerPort: 8080}
            - {name: health, containerPort: 8081}
            {{- if and .Values.controller.hostNetwork $webhookPort }}
            - {name: webhook, containerPort: {{ $webhookPort }}}
            {{- end }}
          livenessProbe:
            httpGet: {path: /healthz, port: health}
            periodSeconds: 20
            failureThreshold: 3
          {{- include "fettle.controllerServing" "{path: /readyz, port: health}" | nindent 10 }}
          {{- with .Values.controller.extraVolumeMounts }}
          volumeMounts: {{- toYaml . | nindent 12 }}
          {{- end }}
      {{- with .Values.controller.extraVolumes }}
      volumes: {{- toYaml . | nindent 8 }}
      {{- end }}
