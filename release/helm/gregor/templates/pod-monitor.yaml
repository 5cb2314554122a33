{{- $v := .Values }}
{{- if $v.metrics.podMonitor.enabled }}
{{- if $v.metrics.passwordSecret }}
# A PodMonitor takes the user's name only from a Secret.
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "gregor.name" . }}-metrics-user
  labels: {app.kubernetes.io/name: {{ include "gregor.name" . }}{{ include "gregor.moreLabels" $ }}}
data:
  user: {{ b64enc "metrics" }}
{{- end }}
{{- /* A node that is only a controller presents the certificate of the nodes. */}}
{{- range $kind := ternary (list "clients" "nodes") (list "clients") $v.controllers.separate }}
{{- $name := ternary (include "gregor.name" $) (printf "%s-controller" (include "gregor.name" $)) (eq $kind "clients") }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}
  labels: {{ merge (dict "app.kubernetes.io/name" $name) $v.metrics.podMonitor.labels (default dict $v.commonLabels) | toJson }}
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: {{ $name }}}
  podMetricsEndpoints:
    - port: metrics
      interval: {{ quote $v.metrics.podMonitor.interval }}
      # The alerts and the dashboard expect one job for each cluster.
      relabelings:
        - {action: replace, targetLabel: job, replacement: {{ $.Release.Namespace }}/{{ include "gregor.name" $ }}}
      {{- with $v.metrics.passwordSecret }}
      basicAuth:
        username: {name: {{ include "gregor.name" $ }}-metrics-user, key: user}
        password: {name: {{ quote . }}, key: password}
      {{- end }}
      {{- if not $v.plaintext }}
      scheme: https
      tlsConfig:
        serverName: metrics.{{ $name }}.{{ $.Release.Namespace }}.svc
        ca:
          {{- with (get $v.tls $kind).trustConfigMap }}
          configMap: {name: {{ quote . }}, key: ca.crt}
          {{- else }}
          secret: {name: {{ include "gregor.tlsSecret" (list $ $kind) | quote }}, key: ca.crt}
          {{- end }}
      {{- end }}
{{- end }}
{{- end }}
