{{/*
fettle.packageMatches renders a CEL expression that is true if the package p has every property that a rule lists. Patterns must
match the whole value.
*/}}
{{- define "fettle.packageMatches" -}}
{{- $terms := list }}
{{- range $key, $field := dict "registries" "registry" "images" "image" "versions" "version" }}
{{- with get $ $key }}
{{- range . }}{{ $_ := mustRegexMatch . "" }}{{ end }}
{{- $terms = append $terms (printf "p.%s.matches(%s)" $field (printf "^(?:(?:%s))$" (join ")|(?:" .) | toJson)) }}
{{- end }}
{{- end }}
{{- with .shas }}{{ $terms = append $terms (printf "p.sha in %s" (toJson .)) }}{{ end }}
{{- if .requireDigest }}{{ $terms = append $terms "p.sha != ''" }}{{ end }}
{{- join " && " $terms | default "true" }}
{{- end }}

{{/*
fettle.requesterMatches renders a CEL expression that is true if an allow rule applies to the requester. Every rule applies to the
controller, which imports Skyhooks: their author was checked when the Skyhook was written.
*/}}
{{- define "fettle.requesterMatches" -}}
{{- $users := list "system:serviceaccount:fettle-system:controller" }}
{{- $groups := list }}
{{- range .subjects }}
{{- if eq .kind "Group" }}{{ $groups = append $groups .name }}
{{- else if eq .kind "ServiceAccount" }}{{ $users = append $users (printf "system:serviceaccount:%s:%s" .namespace .name) }}
{{- else }}{{ $users = append $users .name }}
{{- end }}
{{- end }}
{{- if .anyone }}true
{{- else }}request.userInfo.username in {{ toJson $users }}
{{- with $groups }} || request.userInfo.?groups.orValue([]).exists(g, g in {{ toJson . }}){{ end }}
{{- end }}
{{- end }}
