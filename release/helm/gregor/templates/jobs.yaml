{{- $v := .Values }}
{{- $replicas := printf "--replicas=%d" (int $v.replicas) }}

{{- $prepare := list "cluster" "prepare-update" $replicas "--installed=/mnt/shared/config"
  (printf "--wait=%ds" (int $v.updates.checkSeconds)) (printf "--throttle=%d" (int64 $v.updates.drainBytesPerSecond)) }}
{{- range $name, $value := include "gregor.fixed" . | fromJson }}
  {{- $prepare = append $prepare (printf "--fixed=%s=%s" $name $value) }}
{{- end }}

{{- $apply := list "apply" "-f" "/mnt/shared/config/apply.yaml" "--wait=10m" }}
{{- if not $v.plaintext }}
  {{- $apply = append $apply (printf "--login-brokers=%s" (include "gregor.firstBrokers" (list . 9092))) }}
  {{- $apply = append $apply "--login-config=/mnt/shared/config/login.properties" }}
{{- end }}
{{- if $v.apply.reversibleOnly }}
  {{- $apply = append $apply "--reversible-only" }}
{{- end }}
{{- with $v.apply.prunePrefixes }}
  {{- $apply = concat $apply (list "--prune" "--yes") }}
  {{- range . }}
    {{- $apply = append $apply (printf "--prefix=%s" . | replace "$" "$$") }}
  {{- end }}
{{- end }}

{{- /* A rollback skips the check, because it is the way out of an update that has left a pod down. */}}
{{- $jobs := list
  (dict "name" "prepare" "hook" "pre-install,pre-upgrade" "args" (append $prepare (printf "--skip-check=%t" $v.updates.skipCheck)))
  (dict "name" "prepare-rollback" "hook" "pre-rollback" "args" (append $prepare "--skip-check"))
  (dict "name" "finish" "hook" "post-install,post-upgrade,post-rollback" "args" (list "cluster" "finish-update" $replicas "--wait=30m")) }}
{{- if $v.apply.file }}
  {{- $jobs = append $jobs (dict "name" "apply" "hook" "post-install,post-upgrade" "args" $apply "secrets" $v.apply.secrets) }}
{{- end }}

{{- range $order, $job := $jobs }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "gregor.name" $ }}-{{ .name }}
  labels: {app.kubernetes.io/name: {{ include "gregor.name" $ }}-job{{ include "gregor.moreLabels" $ }}}
  annotations:
    helm.sh/hook: {{ .hook }}
    helm.sh/hook-weight: {{ quote $order }}
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  ttlSecondsAfterFinished: 86400
  {{- include "gregor.job" (dict "root" $ "args" .args "before" (hasPrefix "pre-" .hook) "secrets" .secrets) | nindent 2 }}
{{- end }}

{{- if and $v.apply.file $v.apply.schedule }}
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ include "gregor.name" . }}-apply
  labels: {app.kubernetes.io/name: {{ include "gregor.name" . }}-job{{ include "gregor.moreLabels" $ }}}
spec:
  schedule: {{ quote $v.apply.schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    {{- with $v.commonLabels }}
    metadata: {labels: {{ toJson . }}}
    {{- end }}
    spec:
      {{- include "gregor.job" (dict "root" . "args" $apply "before" false "secrets" $v.apply.secrets) | nindent 6 }}
{{- end }}
