{{- /*
The CRDs are templates because Helm never upgrades those in a chart's crds/ directory.
*/}}
{{- range $path, $_ := .Files.Glob "files/{crds,nodewright}/*.yaml" }}
{{- $parts := splitList "_" (base $path | trimSuffix ".yaml") }}
{{- $name := printf "%s.%s" (last $parts) (first $parts) }}
{{- $switch := get (dict "nodewright.nvidia.com" "nodewright" "readiness.node.x-k8s.io" "readiness") (first $parts) }}
{{- if or (not $switch) (get $.Values.crds $switch) }}
{{- include "fettle.checkCRDOwner" (list $ $name $switch) }}
{{ $.Files.Get $path | replace "\nmetadata:\n  annotations:\n" "\nmetadata:\n  annotations:\n    helm.sh/resource-policy: keep\n" }}
{{- end }}
{{- end }}
