{{- /*
This check stops an upgrade that would change the meaning of a stored policy or of the values. Helm renders it before it runs a
hook or changes a CRD, after which the API server would hide the removed fields.

In the table, same lists the values that mean what Fettle always does. The advice sets the first, because --reuse-values ignores
a null. now completes the sentence "After the upgrade, ...".
*/}}
{{- define "fettle.removedFields" -}}
RepairPolicy:
  urgencyByClass:
    same: [true]
    now: quarantine.drain evicts the jobs of a broken node, unless its rule has finishJobs, and such a rule obeys a freeze
  limits.storm:
    same: [false, null, {}, {cooldown: 10m}, {cooldown: 10m0s}]
    now: a fault that spreads fast over more than 20% of a pool is a storm, in which only nodes without jobs are repaired, and no rule is paused
  limits.haltAfterFailures:
    same: [false, null]
    now: an urgent rule halts when it has harmed three nodes in a row, and a repair that only cures nothing does not count
  limits.maxQuarantined:
    same: [false, null]
    now: one fault closes at most half of a pool, and the number of quarantined nodes halts nothing
FleetPolicy:
  disruption.soundNodesOnly:
    same: [true]
    now: nodes that their own fault has closed neither need nor spend the budget, so urgent repairs do not wait for it
{{- end }}

{{- /* fettle.dropRemovedFields deletes those fields from a spec. Its argument is (list KIND SPEC). */}}
{{- define "fettle.dropRemovedFields" }}
  {{- range $path, $_ := get (include "fettle.removedFields" . | fromYaml) (first .) }}
    {{- $parent := last $ }}
    {{- range splitList "." $path | initial }}{{ $parent = get $parent . | default dict }}{{ end }}
    {{- $_ := unset $parent (splitList "." $path | last) }}
  {{- end }}
{{- end }}

{{- $findings := list }}
{{- $values := dict }}
{{- $commands := list }}
{{- range $kind, $fields := include "fettle.removedFields" . | fromYaml }}
  {{- $key := untitle $kind }}
  {{- $given := get $.Values $key | default dict }}
  {{- $stored := list }}
  {{- if $.Capabilities.APIVersions.Has (print "fettle.dev/v1alpha1/" $kind) }}{{ $stored = (lookup "fettle.dev/v1alpha1" $kind "" "").items }}{{ end }}
  {{- $crd := and $stored (lookup "apiextensions.k8s.io/v1" "CustomResourceDefinition" "" (print (lower $kind | trimSuffix "y") "ies.fettle.dev") | toJson) }}
  {{- $patches := dict }}
  {{- range $path, $field := $fields }}
    {{- $same := list "" "unset" }}
    {{- range $field.same }}{{ $same = append $same (toJson .) }}{{ end }}
    {{- $value := include "fettle.getPath" (list $given.spec $path) }}
    {{- $places := list }}
    {{- range $stored }}
      {{- $live := include "fettle.getPath" (list .spec $path) }}
      {{- $rendered := and $.Release.IsUpgrade $given.create (eq .metadata.name "default") (dig "metadata" "annotations" "fettle.dev/chart-spec" "" .) }}
      {{- if and $rendered (eq $live (include "fettle.getPath" (list (fromJson $rendered) $path))) }}
        {{- /* The values decide this field. Helm can hide the null with which they turned it off. */}}
        {{- if and (eq $value "unset") (eq $live "unset") (contains (splitList "." $path | last | printf "%q:") $crd) }}{{ $value = "null" }}{{ end }}
      {{- else if not (has $live $same) }}
        {{- $places = append $places (printf "%s in %s %s" $live $kind .metadata.name) }}
        {{- $_ := set $patches .metadata.name (get $patches .metadata.name | default dict) }}
        {{- include "fettle.setPath" (list (get $patches .metadata.name) (print "spec." $path) nil) }}
      {{- end }}
    {{- end }}
    {{- if and $given.create (not (has $value $same)) }}
      {{- $places = append $places (printf "%s in the values of %s" ($value | replace "null" "unset") $key) }}
      {{- include "fettle.setPath" (list $values (print $key ".spec." $path) (first $field.same)) }}
    {{- end }}
    {{- with $places }}{{ $findings = append $findings (printf "spec.%s is %s. After the upgrade, %s." $path (join ", and " .) $field.now) }}{{ end }}
  {{- end }}
  {{- range $name, $patch := $patches }}
    {{- $commands = append $commands (printf "kubectl patch %s %s --type=merge --patch='%s'" (lower $kind) $name (toJson $patch)) }}
  {{- end }}
{{- end }}

{{- /* Without the value, hardwareService was off under helm template, and otherwise as this annotation has recorded. */}}
{{- $namespace := lookup "v1" "Namespace" "" "fettle-node-lease" }}
{{- $service := include "fettle.getPath" (list .Values "hardwareService.enabled") }}
{{- $wasOff := or (dig "metadata" "annotations" "fettle.dev/hardware-service" "true" $namespace | empty) (and (eq $service "null") (not (include "fettle.connected" .))) }}
{{- if or (not (has $service (list "" "unset" "null" "true"))) (and $wasOff (ne $service "true")) }}
  {{- $findings = append $findings `hardwareService is off. After the upgrade, Fettle also acts on nodes that need service, such as for a failed fan:
  - The rule hardware-service taints them, unless exampleRules.enabled is false. exampleRules.ruleOverrides.hardware-service can narrow its nodeSelector.
  - The default repair rules reboot or quarantine them, unless repairPolicy.spec.mode is DryRun. With Approve, each repair waits for you.
  - A quarantine drains its node, and evicts the jobs of a broken one, unless repairPolicy.spec.quarantine.drain is false.
  - A quarantine ends when the faulty part has been replaced, unless repairPolicy.spec.quarantine.autoRelease is false.` }}
  {{- include "fettle.setPath" (list $values "hardwareService.enabled" true) }}
{{- end }}

{{- define "fettle.upgradeAdvice" -}}
the release was not changed, because this version would drop settings that you use; see CHANGELOG.md.
{{ range .findings }}
- {{ . }}
{{- end }}
{{- with .values }}

To accept that, add these values, and remove any --set that overrides them. Keep your other values, as --reset-then-reuse-values does.

{{ toYaml . }}
{{- end }}
{{- with .commands }}

To remove the settings from the stored policies, run these commands. Also delete the fields from your own manifests.
{{ join "\n" . | nindent 4 }}
{{- end }}

Then try again.{{ if .values }} After the upgrade, you can delete the added values.{{ end }}
{{- end }}
{{- with $findings }}{{ fail (include "fettle.upgradeAdvice" (dict "findings" . "values" $values "commands" $commands)) }}{{ end }}
