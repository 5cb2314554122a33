# What the tests add to the example secure.yaml.
image: {tag: latest}
auth: {superUsers: ["User:admin"]}
apply: {schedule: "@daily"}
outside:
  address: "kafka.example.test:{30000+id}"
  bootstrapAddress: kafka.example.test:30100
  services: {type: NodePort}
updates: {checkSeconds: 15}
config:
  gregor.balance.interval.ms: 1000
  offsets.topic.num.partitions: 3
  transaction.state.log.num.partitions: 3
