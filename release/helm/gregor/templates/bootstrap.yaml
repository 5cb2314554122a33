apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-bootstrap
  labels: {app.kubernetes.io/name: {{ .Release.Name }}}
spec:
  selector: {app.kubernetes.io/name: {{ .Release.Name }}}
  ports:
    - {name: kafka, port: 9092, targetPort: kafka}
    {{- range $name, $port := include "gregor.servicePorts" . | fromJson }}
    - {name: {{ $name }}, port: {{ $port }}}
    {{- end }}
