{{- /*
The legacy kinds have the fields of the current ones, so their CRDs are derived from those.
*/}}
{{- if and (include "fettle.installsCRDs" .) .Values.crds.skyhook }}
{{- range $from, $kind := dict "nodewrights" "Skyhook" "deploymentpolicies" "DeploymentPolicy" }}
{{- $crd := $.Files.Get (printf "files/crds/nodewright.nvidia.com_%s.yaml" $from) | fromYaml }}
{{- $current := $crd.spec.names.kind }}
{{- $plural := $from | replace "nodewrights" "skyhooks" }}
{{- $name := printf "%s.skyhook.nvidia.com" $plural }}
{{- include "fettle.checkCRDOwner" (list $ $name "skyhook") }}
{{- $annotations := merge (include "fettle.keep" $ | fromYaml) (pick $crd.metadata.annotations "fettle.dev/schema") }}
{{- $_ := set $crd "metadata" (dict "name" $name "labels" (include "fettle.labels" (list $) | fromYaml) "annotations" $annotations) }}
{{- $_ = set $crd.spec "group" "skyhook.nvidia.com" }}
{{- $_ = set $crd.spec "names" (dict "categories" (list "fettle") "kind" $kind "listKind" (printf "%sList" $kind) "plural" $plural "singular" (lower $kind)) }}
{{- $version := first $crd.spec.versions }}
{{- $notice := printf "Fettle imports each %s of skyhook.nvidia.com as a %s of nodewright.nvidia.com with the same name; see kubectl get %s.nodewright.nvidia.com" $kind $current $from }}
{{- $_ = set $version "deprecated" true }}
{{- $_ = set $version "deprecationWarning" $notice }}
{{- $_ = set $version.schema.openAPIV3Schema "description" $notice }}
{{- if eq $kind "Skyhook" }}
{{- $column := dict "name" "Import" "type" "string" "jsonPath" `.status.conditions[?(@.type=="Imported")].reason` }}
{{- $_ = set $version "additionalPrinterColumns" (append (initial $version.additionalPrinterColumns) $column) }}
{{- /*
The import converts what only the Skyhook operator accepted or stored: spec.pause, an empty interruptionBudget beside a policy, the
name of a package, its version as the tag of its image, and empty resources. The import reports other violations of these rules.
*/}}
{{- $spec := $version.schema.openAPIV3Schema.properties.spec }}
{{- $package := $spec.properties.packages.additionalProperties.properties }}
{{- $_ = set $spec.properties "pause" (dict "type" "boolean" "description" "pause has the effect of the pause annotation.") }}
{{- range list $spec $package.image $package.resources }}
{{- $_ = unset . "x-kubernetes-validations" }}
{{- end }}
{{- $rules := list }}
{{- range get $spec.properties.packages "x-kubernetes-validations" }}
{{- if not (hasPrefix "name must not be set" .message) }}{{ $rules = append $rules . }}{{ end }}
{{- end }}
{{- $_ = set $spec.properties.packages "x-kubernetes-validations" $rules }}
{{- end }}
---
{{ toYaml $crd }}
{{- end }}
{{- end }}
