apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "gregor.name" . }}
  labels: {app.kubernetes.io/name: {{ include "gregor.name" . }}{{ include "gregor.moreLabels" $ }}}
  {{- with .Values.serviceAccountAnnotations }}
  annotations: {{ toJson . }}
  {{- end }}
{{- if eq .Values.zones.source "node" }}
{{- $role := printf "%s.%s.zone" (include "gregor.name" .) .Release.Namespace }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $role }}
  {{- with $.Values.commonLabels }}
  labels: {{ toJson . }}
  {{- end }}
rules:
  - {apiGroups: [""], resources: [nodes], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $role }}
  {{- with $.Values.commonLabels }}
  labels: {{ toJson . }}
  {{- end }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $role }}}
subjects:
  - {kind: ServiceAccount, name: {{ include "gregor.name" . }}, namespace: {{ quote .Release.Namespace }}}
{{- end }}
