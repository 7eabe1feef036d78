{{/* fettle.controllerPod renders what the pods of the controller image share. Its argument is (list $ SERVICE_ACCOUNT). */}}
{{- define "fettle.controllerPod" -}}
{{ include "fettle.identity" . }}
nodeSelector: {{- toYaml (first .).Values.controller.nodeSelector | nindent 2 }}
securityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  seccompProfile: {type: RuntimeDefault}
{{- end }}

{{/* fettle.controllerContainer renders what their containers share. */}}
{{- define "fettle.controllerContainer" -}}
{{ include "fettle.image" (list . .Values.controller "controller") }}
env:
  - name: FETTLE_MEMORY_LIMIT
    valueFrom: {resourceFieldRef: {resource: limits.memory, divisor: "1"}}
  - name: FETTLE_NODE_NAME
    valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
  {{- with .Values.controller.env }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
resources: {{- toYaml .Values.controller.resources | nindent 2 }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{/* fettle.controllerServing renders when a replica or the standby receives webhook calls. Its argument is the probe's httpGet. */}}
{{- define "fettle.controllerServing" -}}
# The probe also fails on a drained node while another pod serves the webhooks. The drain waits for that.
readinessProbe:
  httpGet: {{ . }}
  initialDelaySeconds: 5
  periodSeconds: 2
  timeoutSeconds: 3
  failureThreshold: 3
# The pod serves until the API server has learned of its deletion.
lifecycle:
  preStop:
    sleep: {seconds: 3}
{{- end }}

{{/* fettle.controllerArgs renders the flags of the replicas and the standby. */}}
{{- define "fettle.controllerArgs" -}}
- --leader-elect
- --log-format=json
{{- with include "fettle.webhookPort" . }}
- --webhook-bind-address=:{{ . }}
{{- end }}
{{- with .Values.packages.imagePullSecret }}
- --image-pull-secret={{ . }}
{{- end }}
{{- with .Values.packages.runtimeRequiredTaint }}
- --runtime-required-taint={{ . }}
{{- end }}
{{- with .Values.controller.medik8sLeaseNamespace }}
- --medik8s-lease-namespace={{ . }}
{{- end }}
{{- with .Values.controller.providerKeys }}
- --provider-keys={{ join "," . }}
{{- end }}
{{- range .Values.controller.args }}
- {{ quote . }}
{{- end }}
{{- end }}

{{/*
fettle.runAnywhere renders the settings of a pod that starts on any live node, even without a pod network. Its argument is a dict.
leaveAfter has the seconds for which the pod stays on a node, by taint. tolerations replaces those of all other taints.
*/}}
{{- define "fettle.runAnywhere" -}}
hostNetwork: true
dnsPolicy: Default
# The first matching toleration counts.
tolerations:
  {{- range $taint, $seconds := .leaveAfter }}
  - {key: node.kubernetes.io/{{ $taint }}, operator: Exists, effect: NoExecute, tolerationSeconds: {{ $seconds }}}
  {{- end }}
  {{- with .tolerations }}
  {{- toYaml . | nindent 2 }}
  {{- else }}
  - {operator: Exists, effect: NoExecute}
  - {operator: Exists, effect: NoSchedule}
  {{- end }}
{{- end }}

{{/*
fettle.awayFromGPUs renders an affinity that also prefers the nodes without GPUs. Users' code runs on the others, and the controller's
token gives root on every node. Its argument is (list ROOT AFFINITY).
*/}}
{{- define "fettle.awayFromGPUs" }}
  {{- $affinity := last . | default dict | deepCopy }}
  {{- $key := "preferredDuringSchedulingIgnoredDuringExecution" }}
  {{- $expressions := list }}
  {{- range (first .).Values.gpu.nodeLabels }}{{ $expressions = append $expressions (dict "key" . "operator" "DoesNotExist") }}{{ end }}
  {{- with $expressions }}
    {{- $nodes := $affinity.nodeAffinity | default dict }}
    {{- $_ := set $nodes $key (append (get $nodes $key | default list) (dict "weight" 100 "preference" (dict "matchExpressions" .))) }}
    {{- $_ = set $affinity "nodeAffinity" $nodes }}
  {{- end }}
  {{- toYaml $affinity }}
{{- end }}

{{/* fettle.standbyAffinity renders the standby's default affinity. The scheduler does not prefer nodes without tolerated taints. */}}
{{- define "fettle.standbyAffinity" -}}
# A node that runs another replica is probably healthy.
podAffinity:
  preferredDuringSchedulingIgnoredDuringExecution:
    - weight: 100
      podAffinityTerm:
        topologyKey: kubernetes.io/hostname
        labelSelector:
          matchLabels: {app.kubernetes.io/name: controller, app.kubernetes.io/part-of: fettle}
# EKS puts this label on the old nodes of a node group before it drains them. Elsewhere it marks control plane nodes.
nodeAffinity:
  preferredDuringSchedulingIgnoredDuringExecution:
    - weight: 100
      preference:
        matchExpressions:
          - {key: node.kubernetes.io/exclude-from-external-load-balancers, operator: DoesNotExist}
    - weight: 100
      preference:
        matchExpressions:
          - {key: node.kubernetes.io/exclude-from-external-load-balancers, operator: Exists}
          - {key: eks.amazonaws.com/nodegroup, operator: DoesNotExist}
{{- end }}
