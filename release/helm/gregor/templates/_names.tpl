{{/* The values that a rolling update cannot change, as JSON. */}}
{{- define "gregor.fixed" -}}
{{- $v := .Values -}}
{{ dict "clusterId" $v.clusterId "voters" (toString $v.voters) "plaintext" (toString $v.plaintext)
  "controllers.separate" (toString $v.controllers.separate) | toJson }}
{{- end }}

{{/* The id of the first node that is only a controller. */}}
{{- define "gregor.firstController" }}9000{{ end }}

{{- define "gregor.voters" -}}
{{- $set := .Release.Name }}
{{- $first := 0 }}
{{- if .Values.controllers.separate }}
  {{- $set = printf "%s-controller" .Release.Name }}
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
{{- $name := $root.Release.Name }}
{{- range $id := until (int (min 3 $root.Values.replicas)) }}
  {{- if $id }},{{ end }}{{ $name }}-{{ $id }}.{{ $name }}.{{ $root.Release.Namespace }}.svc:{{ last $ }}
{{- end }}
{{- end }}

{{/* The Secret of a certificate, given (list $ name). */}}
{{- define "gregor.tlsSecret" -}}
{{- $root := first . }}
{{- $tls := get $root.Values.tls (last .) }}
{{- if $tls.issuerRef }}
  {{- $root.Release.Name }}-{{ last . }}-tls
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
  - {key: app.kubernetes.io/name, operator: In, values: [{{ .Release.Name }}, {{ .Release.Name }}-controller]}
{{- end }}
