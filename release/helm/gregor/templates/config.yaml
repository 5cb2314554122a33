apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "gregor.name" . }}
  labels: {app.kubernetes.io/name: {{ include "gregor.name" . }}{{ include "gregor.moreLabels" $ }}}
data:
  # The nodes' common settings. The command and the variables of the pods override them.
  server.properties: |
    {{- include "gregor.properties" . | nindent 4 }}
  # The chart's Job compares the next update with this.
  release.json: |
    {"replicas":{{ int .Values.replicas }},"fixed":{{ include "gregor.fixed" . }}}
  {{- if not .Values.plaintext }}
  admin.properties: |
    bootstrap.servers={{ include "gregor.firstBrokers" (list . 9094) }}
    security.protocol=SSL
    ssl.keystore.location=/etc/gregor/tls/nodes
    ssl.truststore.location=/etc/gregor/trust/nodes/ca.crt
  login.properties: |
    security.protocol=SASL_SSL
    ssl.truststore.location=/etc/gregor/trust/clients/ca.crt
  {{- end }}
  {{- with .Values.apply.file }}
  apply.yaml: |
    {{- toYaml . | nindent 4 }}
  {{- end }}
