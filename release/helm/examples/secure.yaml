# Three nodes in three zones, with certificates and passwords from your own Secrets.
image: {repository: registry.example.com/gregor}
clusterId: q1Sh-9_ISia_zwGINzRvyQ # Make your own: gregor kafka-storage random-uuid
tls:
  nodes: {secretName: gregor-nodes}
  clients: {secretName: gregor-clients}
metrics: {passwordSecret: gregor-metrics}
apply:
  secrets: [billing]
  file:
    topics:
      - {name: orders, partitions: 12, replicas: 3, config: {retention.ms: 7d}}
    users:
      - name: billing
        passwordFile: /secrets/billing/password
        acls:
          - {topic: orders, allow: [read, write]}
          - {group: billing, allow: [read]}
