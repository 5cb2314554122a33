{{- $outside := .Values.outside }}
{{- $name := include "gregor.name" . }}
{{- if and $outside.address $outside.services.enabled }}
{{- /* -1 stands for the Service that leads to any broker. */}}
{{- range $id := untilStep -1 (int .Values.replicas) 1 }}
{{- $any := lt $id 0 }}
{{- $pattern := ternary $outside.bootstrapAddress $outside.address $any | splitList ":" | last }}
{{- $port := add (regexFind "[0-9]+" $pattern | atoi) (ternary $id 0 (contains "+id" $pattern)) }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-outside{{ if not $any }}-{{ $id }}{{ end }}
  labels: {app.kubernetes.io/name: {{ $name }}{{ include "gregor.moreLabels" $ }}}
  {{- with ternary $outside.services.bootstrapAnnotations $outside.services.annotations $any }}
  annotations: {{ toJson . | replace "{id}" (toString $id) }}
  {{- end }}
spec:
  type: {{ $outside.services.type }}
  {{- with $outside.services.externalTrafficPolicy }}
  externalTrafficPolicy: {{ . }}
  {{- end }}
  {{- with $outside.services.sourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  {{- if $any }}
  selector: {app.kubernetes.io/name: {{ $name }}}
  {{- else }}
  selector: {statefulset.kubernetes.io/pod-name: {{ $name }}-{{ $id }}}
  # A broker leads partitions before its pod is ready, and while it delays its stop.
  publishNotReadyAddresses: true
  {{- end }}
  ports:
    - name: kafka
      port: {{ $port }}
      targetPort: 9095
      {{- if eq $outside.services.type "NodePort" }}
      nodePort: {{ $port }}
      {{- end }}
{{- end }}
{{- end }}
