{{- if (.Values.fleetPolicy).create }}
{{- $spec := .Values.fleetPolicy.spec | default dict | deepCopy }}
# Limits all rollouts together. maxUnavailable always allows one node. A node fails the health gate if its conditions are
# still worse than before the work when the timeout ends.
{{ include "fettle.policy" (list . "FleetPolicy" $spec) }}
{{- end }}
