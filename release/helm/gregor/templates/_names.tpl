{{/* What all objects are named after, and the label by which pods are selected. Installed releases depend on the default. */}}
{{- define "gregor.name" }}{{ coalesce .Values.fullnameOverride (include "gregor.dependencyName" .) .Release.Name }}{{ end }}

{{/*
The name of a dependency that has the key enabled, which differs from those of the application. The chart of 0.4.0 refused that
key, so none of its releases has it. Other dependencies may have been installed with it, and keep the release's name.
*/}}
{{- define "gregor.dependencyName" }}
{{- if and (contains "/charts/" .Template.BasePath) (hasKey .Values "enabled") }}{{ .Release.Name }}-{{ lower .Chart.Name }}{{ end }}
{{- end }}

{{/*
Not empty if the chart is rendered for a cluster in which it cannot look anything up, so that a first installation may really be
an update. Argo CD renders so. Every namespace has that ConfigMap, but one that is still to be created has none.
*/}}
{{- define "gregor.mayBeInstalled" }}
{{- if and .Release.IsInstall (.Capabilities.APIVersions.Has "apps/v1/StatefulSet") }}
  {{- if not (lookup "v1" "ConfigMap" .Release.Namespace "kube-root-ca.crt") }}true{{ end }}
{{- end }}
{{- end }}

{{/* The common labels, to follow another one between braces. Selectors and claims get none, because they cannot change. */}}
{{- define "gregor.moreLabels" }}
{{- range $key, $value := .Values.commonLabels }}, {{ toJson $key }}: {{ toJson $value }}{{ end }}
{{- end }}

{{/* The values that a rolling update cannot change, as JSON. */}}
{{- define "gregor.fixed" -}}
{{- $v := .Values -}}
{{ dict "clusterId" $v.clusterId "voters" (toString $v.voters) "plaintext" (toString $v.plaintext)
  "controllers.separate" (toString $v.controllers.separate) | toJson }}
{{- end }}

{{/* The id of the first node that is only a controller. */}}
{{- define "gregor.firstController" }}9000{{ end }}

{{- define "gregor.voters" -}}
{{- $set := include "gregor.name" . }}
{{- $first := 0 }}
{{- if .Values.controllers.separate }}
  {{- $set = printf "%s-controller" (include "gregor.name" .) }}
  {{- $first = include "gregor.firstController" . }}
{{- end }}
{{- /* Certificates need the long name. The short one lets the manifest work in any namespace. */}}
{{- $domain := ternary $set (printf "%s.%s.svc" $set .Release.Namespace) .Values.plaintext }}
{{- range $i := until (int .Values.voters) }}
  {{- if $i }},{{ end }}{{ add $first $i }}@{{ $set }}-{{ add $first $i }}.{{ $domain }}:9093
{{- end }}
{{- end }}

{{/* The first brokers at a port, given (list $ port). Unlike the bootstrap Service, they answer before they are ready. */}}
{{- define "gregor.firstBrokers" -}}
{{- $root := first . }}
{{- $name := include "gregor.name" $root }}
{{- range $id := until (int (min 3 $root.Values.replicas)) }}
  {{- if $id }},{{ end }}{{ $name }}-{{ $id }}.{{ $name }}.{{ $root.Release.Namespace }}.svc:{{ last $ }}
{{- end }}
{{- end }}

{{/* The Secret of a certificate, given (list $ name). */}}
{{- define "gregor.tlsSecret" -}}
{{- $root := first . }}
{{- $tls := get $root.Values.tls (last .) }}
{{- if $tls.issuerRef }}
  {{- include "gregor.name" $root }}-{{ last . }}-tls
{{- else if or $tls.secretName (ne (last .) "outside") }}
  {{- $tls.secretName }}
{{- else }}
  {{- include "gregor.tlsSecret" (list $root "clients") }}
{{- end }}
{{- end }}

{{/* The ports of the enabled services by name, as JSON. */}}
{{- define "gregor.servicePorts" -}}
{{- $ports := dict }}
{{- range $name, $port := dict "registry" 8081 "gateway" 8082 "connect" 8083 "console" 9645 }}
  {{- if get $.Values.services $name }}{{ $_ := set $ports $name $port }}{{ end }}
{{- end }}
{{- toJson $ports }}
{{- end }}

{{/* Selects the pods of both StatefulSets. */}}
{{- define "gregor.allNodes" -}}
matchExpressions:
  - {key: app.kubernetes.io/name, operator: In, values: [{{ include "gregor.name" . }}, {{ include "gregor.name" . }}-controller]}
{{- end }}
