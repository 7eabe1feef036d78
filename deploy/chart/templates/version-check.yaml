{{- /* Chart.yaml's kubeVersion would also reject API servers that were built without a version, and helm template. */}}
{{- $minor := regexFind "[0-9]+" .Capabilities.KubeVersion.Minor | int }}
{{- if and (include "fettle.connected" .) (gt $minor 0) (lt $minor 32) }}
{{- fail (printf "Fettle needs Kubernetes 1.32 or newer, and this cluster runs %s" .Capabilities.KubeVersion.Version) }}
{{- end }}

{{- /* Charts before 0.5.0 lack these words. The CRD outlasts an uninstall, and the role also exists without crds.enabled. */}}
{{- $crd := lookup "apiextensions.k8s.io/v1" "CustomResourceDefinition" "" "nodereadinessrules.readiness.node.x-k8s.io" }}
{{- $ownsCRD := and (include "fettle.installsCRDs" .) .Values.crds.readiness (has "fettle" (dig "spec" "names" "categories" list $crd)) }}
{{- $role := lookup "rbac.authorization.k8s.io/v1" "ClusterRole" "" "fettle-controller" }}
{{- range $word, $live := dict "limitPerFault" (and $ownsCRD $crd) "silences" $role }}
{{- if and $live (dig "metadata" "annotations" "meta.helm.sh/release-name" "" $live) (not (contains $word (toJson $live))) }}
{{- fail (printf "the release was not changed. %s %s is from a chart before 0.5.0, so this chart could lose your edits of the policies, the rules and the agent's configuration. Upgrade to the chart of 0.6.0 first, and then to this one; see CHANGELOG.md." $live.kind $live.metadata.name) }}
{{- end }}
{{- end }}
