{{- /*
CRDs are templates, so that Helm upgrades them. But Helm cannot create a CRD and its objects in one step, so those of fettle.dev
start in the crds/ directory of a subchart. The other groups must not: Helm 4 applies that directory before any template can
check whether another project owns the CRD.
*/}}
{{- if include "fettle.installsCRDs" . }}
{{- $labels := printf "\nmetadata:\n  labels: %s\n" (include "fettle.labels" (list $ (dict "app.kubernetes.io/managed-by" "Helm"))) }}
{{- range $path, $_ := .Files.Glob "files/crds/*.yaml" }}
  {{- $text := $.Files.Get $path }}
  {{- $switch := base $path | splitList "." | first }}
  {{- if get $.Values.crds $switch }}
    {{- include "fettle.checkCRDOwner" (list $ (fromYaml $text).metadata.name $switch) }}
{{ $text | replace "\nmetadata:\n" $labels }}
  {{- end }}
{{- end }}

{{- $needsJob := list }}
{{- $jobCanRun := lookup "v1" "Namespace" "" "fettle-system" }}
{{- range $path, $_ := .Subcharts.crds.Files.Glob "crds/*.yaml" }}
  {{- $text := $.Subcharts.crds.Files.Get $path | replace "\nmetadata:\n" $labels }}
  {{- $crd := fromYaml $text }}
  {{- $live := lookup $crd.apiVersion $crd.kind "" $crd.metadata.name }}
  {{- $inRelease := dig "metadata" "annotations" "meta.helm.sh/release-name" "" $live }}
  {{- $outdated := ne (toJson $crd.spec.versions) (toJson ($live.spec).versions) }}
  {{- if or (not $live) $inRelease (and $outdated (not $jobCanRun)) }}
{{ $text }}
  {{- else if $outdated }}
    {{- $needsJob = append $needsJob $crd.metadata.name }}
  {{- else if and $.Release.IsInstall (include "fettle.serverSide" (list $ $live)) }}
    {{- /*
    This hook adds the CRD to the release, which only server-side apply allows. It must not run before the other CRDs exist,
    because Flux lists the cluster's kinds once, in its first wait.
    */}}
{{ $text | replace "\n  annotations:\n" (printf "\n  annotations:%s\n    helm.sh/hook: post-install\n" (include "fettle.ownership" $ | nindent 4)) }}
  {{- end }}
{{- end }}
{{- with $needsJob }}
---
{{ include "fettle.crdJob" (list $ .) }}
{{- end }}
{{- end }}
