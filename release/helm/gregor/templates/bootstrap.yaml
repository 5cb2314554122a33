apiVersion: v1
kind: Service
metadata:
  name: {{ include "gregor.name" . }}-bootstrap
  labels: {app.kubernetes.io/name: {{ include "gregor.name" . }}{{ include "gregor.moreLabels" $ }}}
spec:
  selector: {app.kubernetes.io/name: {{ include "gregor.name" . }}}
  ports:
    - {name: kafka, port: 9092, targetPort: kafka}
    {{- range $name, $port := include "gregor.servicePorts" . | fromJson }}
    - {name: {{ $name }}, port: {{ $port }}}
    {{- end }}
