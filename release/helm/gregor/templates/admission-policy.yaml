{{- if .Values.updates.admissionPolicy }}
{{- $policy := printf "%s.%s.updates" (include "gregor.name" .) .Release.Namespace }}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $policy }}
  {{- with $.Values.commonLabels }}
  labels: {{ toJson . }}
  {{- end }}
spec:
  matchConstraints:
    namespaceSelector:
      matchLabels: {kubernetes.io/metadata.name: {{ quote .Release.Namespace }}}
    resourceRules:
      - apiGroups: [apps]
        apiVersions: [v1]
        operations: [UPDATE]
        resources: [statefulsets, statefulsets/scale]
        resourceNames: [{{ include "gregor.name" . }}, {{ include "gregor.name" . }}-controller]
  validations:
    - message: Change replicas with helm upgrade, which empties brokers before they are removed.
      expression: >-
        request.kind.kind != 'Scale' &&
        string(object.spec.replicas) == object.metadata.annotations['gregor/replicas']
    # An update that has halted may be corrected or rolled back.
    - message: A pod is not ready, and this update would stop another. If it is the repair, set updates.skipCheck.
      expression: >-
        request.kind.kind == 'Scale' ||
        object.spec.template == oldObject.spec.template ||
        object.metadata.annotations['gregor/skip-check'] == 'true' ||
        oldObject.status.?readyReplicas.orValue(0) >= oldObject.spec.replicas ||
        oldObject.status.?currentRevision != oldObject.status.?updateRevision
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $policy }}
  {{- with $.Values.commonLabels }}
  labels: {{ toJson . }}
  {{- end }}
spec:
  policyName: {{ $policy }}
  validationActions: [Deny]
{{- end }}
