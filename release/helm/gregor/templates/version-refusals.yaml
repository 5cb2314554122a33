{{- /* What the cluster's version of Kubernetes cannot run. This file renders nothing. */}}
{{- $v := .Values }}
{{- $context := default dict $v.podSecurityContext }}
{{- $zoneLabel := "topology.kubernetes.io/zone" }}
{{- $hasZoneLabel := or $v.zones.labelIsProvided (hasKey $v.podLabels $zoneLabel) (hasKey (default dict $v.commonLabels) $zoneLabel) }}
{{- $version := .Capabilities.KubeVersion.Version }}

{{- /* A cluster that is installed without the label would never have started, so an update means that a webhook gives it. */}}
{{- $lacksZoneLabel := and (eq $v.zones.source "label") (not $hasZoneLabel) .Release.IsInstall }}
{{- if and $lacksZoneLabel (semverCompare "<1.33.0-0" $version) }}
  {{- $lacksZoneLabel = not (include "gregor.mayBeInstalled" .) }}
{{- end }}

{{- /* Without a cluster and --kube-version, Helm 3 gives 1.20 or the version of its own library, which say nothing. */}}
{{- $helm := semver .Capabilities.HelmVersion.Version }}
{{- $isDefault := and (eq $helm.Major 3) (has $version (list "v1.20.0" (printf "v1.%d.0" (add $helm.Minor 15)))) }}
{{- $isKnown := or (.Capabilities.APIVersions.Has "apps/v1/StatefulSet") (not $isDefault) }}

{{- /* Each row has whether something is used, the first version that has it, its name, and advice. */}}
{{- /* Helm checks kubeVersion in Chart.yaml only for the outermost chart, so the first row repeats it. */}}
{{- range list
  (list true "1.28" "this chart" "")
  (list (regexMatch `"(mis)?matchLabelKeys":` (toJson $v.affinity)) "1.29" "matchLabelKeys or mismatchLabelKeys in affinity" "")
  (list $v.updates.admissionPolicy "1.30" "updates.admissionPolicy" "")
  (list $context.appArmorProfile "1.30" "podSecurityContext.appArmorProfile" "")
  (list $context.supplementalGroupsPolicy "1.31" "podSecurityContext.supplementalGroupsPolicy" "")
  (list $context.seLinuxChangePolicy "1.32" "podSecurityContext.seLinuxChangePolicy" "")
  (list $lacksZoneLabel "1.33" "zones.source=label"
    "; set zones.source to node or none, or zones.labelIsProvided=true if a webhook gives pods their zone") }}
  {{- if and $isKnown (first .) (semverCompare (printf "<%s.0-0" (index . 1)) $version) }}
    {{- fail (printf "%s needs Kubernetes %s or later, not %s%s" (index . 2) (index . 1) $version (last .)) }}
  {{- end }}
{{- end }}
