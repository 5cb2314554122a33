{{- /* What the schema cannot check, or could not explain. This file renders nothing. */}}
{{- $v := .Values }}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,39}$" (include "gregor.name" .)) }}
  {{- fail "the release's name, or else fullnameOverride, must begin with a letter and have at most 40 letters, digits and dashes" }}
{{- end }}
{{- if not $v.image.repository }}
  {{- fail "image.repository is required: push the image to a registry that the cluster reads" }}
{{- end }}
{{- if not $v.clusterId }}
  {{- fail "clusterId is required: gregor kafka-storage random-uuid makes one" }}
{{- end }}
{{- if and (not $v.controllers.separate) (lt (int $v.replicas) (int $v.voters)) }}
  {{- fail "replicas cannot be less than voters" }}
{{- end }}
{{- if lt (int $v.replicas) (int $v.replicationFactor) }}
  {{- fail "replicas cannot be less than replicationFactor" }}
{{- end }}

{{- range $name, $tls := $v.tls }}
  {{- $given := or $tls.secretName $tls.issuerRef }}
  {{- if and $tls.secretName $tls.issuerRef }}
    {{- fail (printf "tls.%s has both secretName and issuerRef" $name) }}
  {{- else if and $v.plaintext $given }}
    {{- fail (printf "tls.%s has no effect with plaintext" $name) }}
  {{- else if not (or $v.plaintext $given (eq $name "outside")) }}
    {{- fail (printf "tls.%s needs secretName or issuerRef; plaintext=true installs a cluster that is open to all" $name) }}
  {{- end }}
{{- end }}
{{- if and $v.tls.nodes.issuerRef (not (regexMatch "^CN=[^,]+$" $v.tls.nodes.subject)) }}
  {{- fail "with an issuer, tls.nodes.subject must be only a common name" }}
{{- end }}
{{- if not (or $v.plaintext $v.metrics.passwordSecret) }}
  {{- fail "metrics.passwordSecret is required, because metrics name all topics and groups" }}
{{- end }}

{{- with $v.outside.address }}
  {{- if $v.plaintext }}
    {{- fail "outside.address needs TLS and a login, so it cannot be used with plaintext" }}
  {{- else if not (contains "id}" .) }}
    {{- fail "outside.address must differ between brokers, by {id} or a port such as {30000+id}" }}
  {{- else if and $v.outside.services.enabled (not $v.outside.bootstrapAddress) }}
    {{- fail "outside.bootstrapAddress is required for the Services" }}
  {{- else if and $v.outside.services.enabled (eq $v.outside.services.type "NodePort") (not (contains "+id}" .)) }}
    {{- fail "with NodePort, outside.address needs a port such as {30000+id}" }}
  {{- else if and $v.outside.services.externalTrafficPolicy (eq $v.outside.services.type "ClusterIP") }}
    {{- fail "outside.services.externalTrafficPolicy needs the type LoadBalancer or NodePort" }}
  {{- else if and $v.outside.services.enabled $v.outside.services.sourceRanges (ne $v.outside.services.type "LoadBalancer") }}
    {{- fail "outside.services.sourceRanges needs the type LoadBalancer" }}
  {{- end }}
{{- end }}

{{- $owned := list "node.id" "broker.id" "broker.rack" "process.roles" "log.dir" "log.dirs" "metadata.log.dir"
  "listeners" "advertised.listeners" "listener.security.protocol.map" "inter.broker.listener.name" "controller.listener.names"
  "controller.quorum.voters" "controller.quorum.bootstrap.servers" "authorizer.class.name" "super.users"
  "sasl.enabled.mechanisms" "gregor.http.listener" "gregor.http.user" "gregor.http.password" "gregor.journal.dir" }}
{{- range $owned }}
  {{- if hasKey $v.config . }}
    {{- fail (printf "config cannot have %s, which the chart sets from its other values" .) }}
  {{- end }}
{{- end }}
{{- range list "podLabels" "commonLabels" }}
  {{- if hasKey (default dict (get $v .)) "app.kubernetes.io/name" }}
    {{- fail (printf "%s cannot have app.kubernetes.io/name, by which the chart selects its pods" .) }}
  {{- end }}
{{- end }}

{{- $context := default dict $v.podSecurityContext }}
{{- if and (eq (toJson $context.runAsUser) "0") (ne (toJson $context.runAsNonRoot) "false") }}
  {{- fail "podSecurityContext.runAsUser=0 needs runAsNonRoot=false, or no pod would start" }}
{{- end }}

{{- /* Under another name, an upgrade would replace the nodes by new ones on empty volumes. */}}
{{- $name := include "gregor.name" . }}
{{- if and (not $v.fullnameOverride) (include "gregor.dependencyName" .) }}
  {{- if include "gregor.mayBeInstalled" . }}
    {{- fail (printf "the chart cannot see whether it is installed already, so it needs its name: set fullnameOverride=%s, or %s if its StatefulSet has that name" $name .Release.Name) }}
  {{- end }}
{{- end }}

{{- /* Helm reads the ConfigMap anyway. So an upgrade that keeps the name needs no right to list StatefulSets. */}}
{{- $isNewName := false }}
{{- if .Release.IsUpgrade }}
  {{- $isNewName = not (dig "data" "release.json" "" (lookup "v1" "ConfigMap" .Release.Namespace $name)) }}
{{- end }}
{{- if $isNewName }}
  {{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items }}
    {{- $isOfRelease := eq (dig "metadata" "annotations" "meta.helm.sh/release-name" "" .) $.Release.Name }}
    {{- $variables := (first .spec.template.spec.containers).env | default list }}
    {{- $isOfCluster := has (dict "name" "CLUSTER_ID" "value" $v.clusterId) $variables }}
    {{- if and $isOfRelease $isOfCluster (not .spec.ordinals) (ne .metadata.name $name) }}
      {{- fail (printf "the name is fixed at the installation, because the volumes have it: set fullnameOverride=%s" .metadata.name) }}
    {{- end }}
  {{- end }}
{{- end }}
