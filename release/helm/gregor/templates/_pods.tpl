{{/* What the pods of nodes and Jobs share. */}}
{{- define "gregor.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false # Their variables would be taken for settings.
securityContext:
  {{- $context := dict "runAsNonRoot" true "fsGroupChangePolicy" "OnRootMismatch" "seccompProfile" (dict "type" "RuntimeDefault") }}
  {{- if .Values.fixedUser }}
    {{- $context = merge $context (dict "runAsUser" 1000 "runAsGroup" 1000 "fsGroup" 1000) }}
  {{- end }}
  {{- range $field, $value := .Values.podSecurityContext }}
    {{- $context = ternary (omit $context $field) (set $context $field $value) (kindIs "invalid" $value) }}
  {{- end }}
  {{- toYaml $context | nindent 2 }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{ toJson . }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{ toJson . }}
{{- end }}
{{- end }}

{{/* The affinity of a StatefulSet's pods, given (list $ name). That of the values does not replace a strict spread. */}}
{{- define "gregor.affinity" -}}
{{- $v := (first .).Values }}
{{- $affinity := deepCopy (default dict $v.affinity) }}
{{- if eq $v.spread "strict" }}
  {{- $required := "requiredDuringSchedulingIgnoredDuringExecution" }}
  {{- $selector := dict "matchLabels" (dict "app.kubernetes.io/name" (last .)) }}
  {{- $own := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $selector }}
  {{- $apart := default dict $affinity.podAntiAffinity }}
  {{- $_ := set $affinity "podAntiAffinity" (set $apart $required (prepend (default list (get $apart $required)) $own)) }}
{{- end }}
{{- with $affinity }}{{ toYaml . }}{{ end }}
{{- end }}

{{- define "gregor.container" -}}
{{- $image := .Values.image }}
{{- $reference := printf "%s:%s" $image.repository (default .Chart.AppVersion $image.tag) }}
{{- if $image.digest }}
  {{- $reference = printf "%s@%s" (ternary $image.repository $reference (empty $image.tag)) $image.digest }}
{{- end -}}
image: {{ quote $reference }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{/*
The volumes of certificates, given (dict "root" $ "keys" names "trust" names "optional" bool), and their mounts.
They have no subPath, which would keep renewed files from the pod.
*/}}
{{- define "gregor.tlsVolumes" -}}
{{- range .keys }}
- name: tls-{{ . }}
  secret: {secretName: {{ include "gregor.tlsSecret" (list $.root .) | quote }}, defaultMode: 288, optional: {{ $.optional }}}
{{- end }}
{{- range .trust }}
- name: trust-{{ . }}
  {{- with (get $.root.Values.tls .).trustConfigMap }}
  configMap:
    name: {{ quote . }}
  {{- else }}
  secret:
    secretName: {{ include "gregor.tlsSecret" (list $.root .) | quote }}
  {{- end }}
    items: [{key: ca.crt, path: ca.crt}]
    optional: {{ $.optional }}
{{- end }}
{{- end }}

{{- define "gregor.tlsMounts" -}}
{{- range .keys }}
- {name: tls-{{ . }}, mountPath: /etc/gregor/tls/{{ . }}}
{{- end }}
{{- range .trust }}
- {name: trust-{{ . }}, mountPath: /etc/gregor/trust/{{ . }}}
{{- end }}
{{- end }}

{{/*
The spec of a Job that runs gregor as a super user, given (dict "root" $ "args" list "before" bool "secrets" names).
Before a change it sees the installed ConfigMap, and before the first installation neither that nor a certificate.
*/}}
{{- define "gregor.job" -}}
{{- $v := .root.Values }}
{{- $name := include "gregor.name" .root }}
{{- $tls := dict "root" .root "keys" (list "nodes") "trust" (list "nodes" "clients") "optional" .before -}}
backoffLimit: 0
template:
  metadata:
    labels: {app.kubernetes.io/name: {{ $name }}-job{{ include "gregor.moreLabels" .root }}}
    {{- with $v.jobs.podAnnotations }}
    annotations: {{ toJson . }}
    {{- end }}
  spec:
    restartPolicy: Never
    {{- include "gregor.pod" .root | nindent 4 }}
    {{- with (default dict $v.affinity).nodeAffinity }}
    affinity: {nodeAffinity: {{ toJson . }}}
    {{- end }}
    containers:
      - name: gregor
        {{- include "gregor.container" .root | nindent 8 }}
        command:
          - gregor
          {{- toYaml .args | nindent 10 }}
          {{- if $v.plaintext }}
          - --brokers={{ include "gregor.firstBrokers" (list .root 9092) }}
          {{- else }}
          - --client-config=/mnt/shared/config/admin.properties
          {{- end }}
        resources: {{ toJson $v.jobs.resources }}
        volumeMounts:
          - {name: config, mountPath: /mnt/shared/config}
          {{- if not $v.plaintext }}
          {{- include "gregor.tlsMounts" $tls | trim | nindent 10 }}
          {{- end }}
          {{- range $i, $secret := .secrets }}
          - {name: secret-{{ $i }}, mountPath: /secrets/{{ $secret }}}
          {{- end }}
    volumes:
      - name: config
        configMap: {name: {{ $name }}, optional: {{ .before }}}
      {{- if not $v.plaintext }}
      {{- include "gregor.tlsVolumes" $tls | trim | nindent 6 }}
      {{- end }}
      {{- range $i, $secret := .secrets }}
      - name: secret-{{ $i }}
        secret: {secretName: {{ quote $secret }}, defaultMode: 288}
      {{- end }}
{{- end }}
