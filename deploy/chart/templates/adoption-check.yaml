{{- /*
This check covers existing objects that Helm is about to adopt, as after the plain manifests or an uninstall. Once a release has
adopted any, it compares specs only for Helm 3, which does not write a custom resource that it adopts.
*/}}
{{- $namespace := lookup "v1" "Namespace" "" "fettle-node-lease" }}
{{- $serverSide := include "fettle.serverSide" (list $ $namespace) }}
{{- $adopted := dig "metadata" "annotations" "fettle.dev/objects-adopted" "{}" $namespace | fromJson }}
{{- $values := dict }}
{{- $findings := list }}
{{- $commands := list }}
{{- range $id := concat (list "fleetPolicy" "repairPolicy") (include "fettle.exampleRules" . | fromYaml | keys | sortAlpha) }}
  {{- $is := dict "api" "fettle.dev/v1alpha1" "kind" (title $id) "name" "default" "key" $id }}
  {{- $isRule := not (hasSuffix "Policy" $id) }}
  {{- if $isRule }}{{ $is = dict "api" "readiness.node.x-k8s.io/v1alpha1" "kind" "NodeReadinessRule" "name" $id "key" "exampleRules" }}{{ end }}
  {{- $live := and ($.Capabilities.APIVersions.Has (print $is.api "/" $is.kind)) (lookup $is.api $is.kind "" $is.name) }}
  {{- if not $live }}{{ continue }}{{ end }}
  {{- $name := print (lower $is.kind) " " $is.name }}
  {{- $wanted := include (printf "%s/optional/%s.yaml" $.Template.BasePath (lower $id)) $ | fromYaml }}
  {{- $marks := $live.metadata.annotations | default dict }}
  {{- $before := get $marks "fettle.dev/chart-spec" | default "{}" | fromJson }}
  {{- $inRelease := and $.Release.IsUpgrade (get $adopted $is.key) }}
  {{- if and $inRelease (not (and $isRule (eq (include "fettle.adoptionOfRule" (list $ $id)) "patch"))) }}
    {{- /* Without server-side apply, Helm removes a field that leaves the manifest, even if the user has edited it. */}}
    {{- $limit := dig "spec" "maxTainted" $before.maxTainted $live }}
    {{- $edited := and $before.maxTainted (ne (toJson $limit) (toJson $before.maxTainted)) }}
    {{- if and $edited $wanted (not $serverSide) (not (hasKey $wanted.spec "maxTainted")) }}
      {{- $findings = append $findings (print $name " differs from the values in maxTainted") }}
      {{- include "fettle.setPath" (list $values (printf "exampleRules.ruleOverrides.%s.maxTainted" $id) $limit) }}
    {{- end }}
    {{- continue }}
  {{- end }}
  {{- if and $wanted (not $before) }}
    {{- $findings = append $findings (print $name " is your own, and the chart does not adopt it") }}
    {{- $_ := set $values $is.key (dict "create" false) }}
  {{- else if and $wanted (not (and $adopted $serverSide)) }}
    {{- $found := include "fettle.compare" (dict "wanted" $wanted.spec "live" $live.spec "before" $before) | fromJson }}
    {{- with $found.edits }}
      {{- $findings = append $findings (printf "%s differs from the values in %s" $name (keys . | sortAlpha | join ", ")) }}
      {{- $_ := set $values $is.key (ternary (dict "create" false) (dict "spec" .) $isRule) }}
    {{- end }}
    {{- $patch := dict "metadata" (dict "labels" (dict "app.kubernetes.io/managed-by" "Helm") "annotations" (print (include "fettle.ownership" $) "\n" (include "fettle.keep" $) | fromYaml)) }}
    {{- if and $found.changes (not $serverSide) }}
      {{- $_ := set $patch "spec" $found.changes }}
      {{- if $isRule }}{{ $_ = merge $patch.metadata.annotations $wanted.metadata.annotations }}{{ end }}
    {{- end }}
    {{- if or $patch.spec (not (hasKey $marks "meta.helm.sh/release-name")) }}
      {{- $commands = append $commands (printf "kubectl patch %s --type=merge --patch='%s'" $name (toJson $patch | replace "'" `\u0027`)) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- with and (not $adopted) (lookup "v1" "ConfigMap" "fettle-system" "nodeagent-config") }}
  {{- $live := dig "data" "nodeagent.yaml" "" . | fromYaml }}
  {{- with $live.Error }}{{ fail (printf "nothing was changed. Correct nodeagent.yaml in ConfigMap fettle-system/nodeagent-config, or delete the ConfigMap: %s" .) }}{{ end }}
  {{- $agent := dict }}
  {{- with (include "fettle.compare" (dict "wanted" $.Values.agent.config "live" $live "whole" true) | fromJson).edits }}{{ $_ := set $agent "config" . }}{{ end }}
  {{- $files := dict "wanted" $.Values.agent.extraFiles "live" (omit (.data | default dict) "nodeagent.yaml") "whole" (not $serverSide) }}
  {{- with (include "fettle.compare" $files | fromJson).edits }}{{ $_ := set $agent "extraFiles" . }}{{ end }}
  {{- with $agent }}{{ $findings = append $findings "configmap nodeagent-config differs from the values" }}{{ $_ := set $values "agent" . }}{{ end }}
{{- end }}
{{- if or $values $commands }}
  {{- fail (include "fettle.adoptionAdvice" (dict "findings" $findings "values" $values "commands" $commands "force" (and $serverSide $values))) }}
{{- end }}
