# Six brokers and three controllers, with cert-manager, OAuth, clients outside, the services and Prometheus.
image: {repository: registry.example.com/gregor}
clusterId: Zt0xJ3m1QmO7n5cWk2bX4A # Make your own: gregor kafka-storage random-uuid
replicas: 6
controllers: {separate: true}
storage: {size: 500Gi, className: fast}
zones: {source: node}
tls:
  nodes: {issuerRef: {name: gregor-nodes}, trustConfigMap: gregor-nodes-trust}
  clients: {issuerRef: {name: company, kind: ClusterIssuer}}
  outside: {issuerRef: {name: public, kind: ClusterIssuer}}
auth:
  mechanisms: [SCRAM-SHA-512, OAUTHBEARER]
  superUsers: ["User:admin"]
config:
  auto.create.topics.enable: false
  log.retention.ms: 604800000
  sasl.oauthbearer.jwks.endpoint.url: https://login.example.com/jwks
  sasl.oauthbearer.expected.issuer: https://login.example.com
  sasl.oauthbearer.expected.audience: kafka
apply:
  secrets: [gregor-admin]
  schedule: "*/10 * * * *"
  file:
    users:
      - {name: admin, passwordFile: /secrets/gregor-admin/password}
outside:
  address: "kafka-{id}.example.com:9094"
  bootstrapAddress: kafka.example.com:9094
  services:
    annotations: {external-dns.alpha.kubernetes.io/hostname: "kafka-{id}.example.com"}
    bootstrapAnnotations: {external-dns.alpha.kubernetes.io/hostname: kafka.example.com}
services: {registry: true, gateway: true, connect: true, console: true, consoleSecret: gregor-console}
metrics:
  passwordSecret: gregor-metrics
  podMonitor: {enabled: true}
updates: {admissionPolicy: true}
