{{- $v := .Values }}
{{- $name := include "gregor.name" . }}
{{- $domain := printf "%s.svc" .Release.Namespace }}
{{- $brokers := printf "*.%s.%s" $name $domain }}
{{- $bootstrap := printf "%s-bootstrap" $name }}

{{- $outside := list }}
{{- if $v.outside.address }}
  {{- range $id := until (int $v.replicas) }}
    {{- $outside = append $outside (splitList ":" $v.outside.address | first | replace "{id}" (toString $id)) }}
  {{- end }}
  {{- $outside = append $outside (splitList ":" $v.outside.bootstrapAddress | first) | compact | uniq }}
{{- end }}

{{- $clients := list $brokers $bootstrap (printf "%s.%s" $bootstrap .Release.Namespace) (printf "%s.%s" $bootstrap $domain)
  (printf "%s.%s.cluster.local" $bootstrap $domain) }}
{{- if not (or $v.tls.outside.secretName $v.tls.outside.issuerRef) }}
  {{- $clients = concat $clients $outside }}
{{- end }}

{{- range $kind, $hosts := dict "nodes" (list $brokers (printf "*.%s-controller.%s" $name $domain)) "clients" $clients "outside" $outside }}
{{- with and $hosts (get $v.tls $kind).issuerRef }}
{{- $byField := dict }}
{{- range $hosts }}
  {{- $field := ternary "ipAddresses" "dnsNames" (regexMatch "^[0-9.]+$" .) }}
  {{- $_ := set $byField $field (append (default list (get $byField $field)) .) }}
{{- end }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-{{ $kind }}
  labels: {app.kubernetes.io/name: {{ $name }}{{ include "gregor.moreLabels" $ }}}
spec:
  secretName: {{ include "gregor.tlsSecret" (list $ $kind) }}
  issuerRef: {{ toJson . }}
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
  {{- if eq $kind "nodes" }}
  commonName: {{ trimPrefix "CN=" $v.tls.nodes.subject | quote }}
  usages: [digital signature, server auth, client auth]
  {{- else }}
  usages: [digital signature, server auth]
  {{- end }}
  {{- toYaml $byField | nindent 2 }}
{{- end }}
{{- end }}
