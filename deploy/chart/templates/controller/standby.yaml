{{- if .Values.controller.standby.enabled }}
{{- $health := .Values.controller.standby.healthPort }}
{{- $webhookPort := include "fettle.webhookPort" . }}
{{- $monitoring := include "fettle.monitoring" . | fromYaml }}
# The standby starts when every node is tainted or cordoned, and when the pod network is down. It leads only until a replica
# of the Deployment "controller" requests the Lease.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: controller-standby
  namespace: fettle-system
  labels: {{ include "fettle.labels" (list $ "controller" (dict "app.kubernetes.io/component" "standby")) }}
spec:
  replicas: 1
  # Two standbys cannot share a node's ports.
  strategy:
    rollingUpdate: {maxSurge: 0, maxUnavailable: 1}
  selector:
    matchLabels: {app.kubernetes.io/name: controller, app.kubernetes.io/component: standby}
  template:
    metadata:
      # Without part-of, so that the selector of the Deployment "controller" does not match.
      {{- include "fettle.podMetadata" (list . .Values.controller (dict "app.kubernetes.io/name" "controller" "app.kubernetes.io/component" "standby")) | nindent 6 }}
    spec:
      {{- include "fettle.controllerPod" (list . "controller") | nindent 6 }}
      {{- include "fettle.priorityClass" (list . .Values.controller "system-cluster-critical") | nindent 6 }}
      # A node that is not ready may be unable to start the pod. Kubernetes does not evict it while no node is ready.
      {{- include "fettle.runAnywhere" (dict "leaveAfter" (dict "unreachable" 30 "not-ready" 120) "tolerations" .Values.controller.standby.tolerations) | nindent 6 }}
      {{- $inherited := pick (.Values.controller.affinity | default dict) "nodeAffinity" | deepCopy }}
      {{- $affinity := mergeOverwrite (include "fettle.standbyAffinity" . | fromYaml) $inherited (.Values.controller.standby.affinity | default dict) }}
      affinity: {{- include "fettle.awayFromGPUs" (list . $affinity) | nindent 8 }}
      containers:
        - name: controller
          {{- include "fettle.controllerContainer" . | nindent 10 }}
          args:
            - --standby
            - --health-probe-bind-address=127.0.0.1:{{ $health }}
            {{- if $monitoring.enabled }}
            - --metrics-bind-address=:{{ $monitoring.standbyPort }}
            {{- end }}
            {{- include "fettle.controllerArgs" . | nindent 12 }}
          {{- if or $webhookPort $monitoring.enabled }}
          ports:
          {{- end }}
            {{- if $webhookPort }}
            - {name: webhook, containerPort: {{ $webhookPort }}}
            {{- end }}
            {{- if $monitoring.enabled }}
            - {name: metrics, containerPort: {{ $monitoring.standbyPort }}}
            {{- end }}
          livenessProbe:
            httpGet: {host: 127.0.0.1, path: /healthz, port: {{ $health }}}
            periodSeconds: 20
            failureThreshold: 3
          {{- include "fettle.controllerServing" (printf "{host: 127.0.0.1, path: /readyz, port: %v}" $health) | nindent 10 }}
          {{- with .Values.controller.extraVolumeMounts }}
          volumeMounts: {{- toYaml . | nindent 12 }}
          {{- end }}
      {{- with .Values.controller.extraVolumes }}
      volumes: {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
