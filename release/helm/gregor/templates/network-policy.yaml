{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "gregor.name" . }}
  labels: {app.kubernetes.io/name: {{ include "gregor.name" . }}{{ include "gregor.moreLabels" $ }}}
spec:
  podSelector:
    {{- include "gregor.allNodes" . | nindent 4 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            {{- include "gregor.allNodes" . | nindent 12 }}
        - podSelector:
            matchLabels: {app.kubernetes.io/name: {{ include "gregor.name" . }}-job}
    - ports:
        - port: 9092
        {{- range include "gregor.servicePorts" . | fromJson }}
        - port: {{ . }}
        {{- end }}
      {{- with .Values.networkPolicy.clientsFrom }}
      from: {{ toJson . }}
      {{- end }}
    - ports: [{port: 9644}]
      {{- with .Values.networkPolicy.metricsFrom }}
      from: {{ toJson . }}
      {{- end }}
    {{- if .Values.outside.address }}
    - ports: [{port: 9095}]
    {{- end }}
{{- end }}
