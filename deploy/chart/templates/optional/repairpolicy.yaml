{{- $policy := .Values.repairPolicy | default dict }}
{{- if and $policy.create (not (include "fettle.liveSpec" (list . "RepairPolicy"))) }}
# Repairs faults of GPUs and of the container runtime. In the mode DryRun, it only counts the nodes that it would repair.
apiVersion: fettle.dev/v1alpha1
kind: RepairPolicy
metadata:
  name: default
  labels: {app.kubernetes.io/name: controller, app.kubernetes.io/part-of: fettle}
  {{- include "fettle.createOnce" . }}
spec: {{- toYaml $policy.spec | nindent 2 }}
{{- end }}
