# The values that most charts take.
commonLabels: {team: shop, example.com/tier: "1"}
image: {digest: "sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"}
podSecurityContext: {runAsUser: 1000680000, fsGroup: 0, supplementalGroups: [7]}
affinity:
  nodeAffinity:
    requiredDuringSchedulingIgnoredDuringExecution:
      nodeSelectorTerms: [{matchExpressions: [{key: pool, operator: In, values: [kafka]}]}]
  podAntiAffinity:
    requiredDuringSchedulingIgnoredDuringExecution:
      - {topologyKey: rack, labelSelector: {matchLabels: {app: database}}}
outside: {services: {externalTrafficPolicy: Local}}
