# docs/guide/kubernetes.md explains these values.

# All objects are named after this. The default is the release's name, and RELEASE-gregor for a dependency that has the key enabled.
# Fixed at the installation.
fullnameOverride: ""
# For all objects and pods. Selectors and volume claims do not get them.
commonLabels: {}

image:
  repository: "" # Required: the image is in no public registry.
  tag: "" # By default the chart's appVersion.
  digest: "" # Such as sha256:..., which then decides.
  pullPolicy: IfNotPresent
  pullSecrets: [] # Names of Secrets.

# Required, and fixed at the installation: gregor kafka-storage random-uuid makes one.
clusterId: ""

# The number of brokers. Change it only here, so that brokers are emptied before they go.
replicas: 3
# The number of controllers: 1, 3 or 5, fixed at the installation.
voters: 3
# The replicas of internal topics, and the default for others. A new cluster gets min.insync.replicas=2 with 3 or more.
replicationFactor: 3

# Further settings of all nodes, such as {log.retention.hours: 72}.
config: {}

storage:
  size: 10Gi
  className: "" # By default that of the Kubernetes cluster.

# A second volume for each broker's journal, so that the first writes each record only once. docs/guide/durability.md
# says how to add it to an installed cluster.
journal:
  size: "" # Such as 1Gi. By default there is no such volume.
  className: "" # By default storage.className.

# A node sizes its buffers and its garbage collector by the memory limit, so it needs no GOMEMLIMIT. Under load it may use more
# than it requests. docs/guide/planning.md has the formula for the limit.
resources:
  requests: {cpu: 500m, memory: 512Mi}
  limits: {memory: 2Gi}

controllers:
  # Gives the voters a StatefulSet of their own, with ids from 9000. Otherwise they are the first brokers.
  # Fixed at the installation.
  separate: false
  storage: {size: 5Gi, className: ""}
  resources:
    requests: {cpu: 100m, memory: 256Mi}
    limits: {memory: 1Gi}

# Turns off TLS, authentication and access control. Fixed at the installation.
plaintext: false

# Each certificate is your own Secret (secretName), or comes from cert-manager (issuerRef: {name, kind}).
# trustConfigMap names a ConfigMap whose ca.crt is trusted in place of the Secret's.
tls:
  nodes: # Nodes and Jobs are super users by this certificate, so its CA should sign nothing else.
    secretName: ""
    issuerRef: {}
    trustConfigMap: ""
    subject: CN=gregor-nodes
  clients: # What clients, browsers and Prometheus see.
    secretName: ""
    issuerRef: {}
    trustConfigMap: ""
  outside: # What clients outside Kubernetes see; by default the same.
    secretName: ""
    issuerRef: {}

auth:
  mechanisms: [SCRAM-SHA-512] # Also SCRAM-SHA-256, and OAUTHBEARER with sasl.oauthbearer.* in config.
  superUsers: [] # Such as User:admin.

# Topics, users, roles and quotas, which a Job applies after each installation and upgrade.
apply:
  file: {} # The content of a file for gregor apply.
  secrets: [] # Secrets with passwords, each mounted at /secrets/NAME.
  schedule: "" # Also applies it by a CronJob, which notices changed passwords.
  reversibleOnly: false # The Job fails instead of making a change that cannot be undone.
  prunePrefixes: [] # The Job deletes, without asking, what has one of these prefixes and is not in the file.

outside:
  # Where clients outside Kubernetes reach each broker: "kafka-{id}.example.com:9094" or "kafka.example.com:{30000+id}".
  address: ""
  bootstrapAddress: "" # Where they reach any broker, such as kafka.example.com:9094.
  services:
    enabled: true # Without them, route the addresses to port 9095 of the pods yourself.
    type: LoadBalancer
    annotations: {} # Of each broker's Service; {id} is replaced.
    bootstrapAnnotations: {}
    sourceRanges: []
    externalTrafficPolicy: "" # With Local, brokers see the addresses of the clients.

zones:
  # Where broker.rack comes from: label (of the pod), node (an init container reads the Node), or none.
  source: label
  labelIsProvided: false # Allows installing with label before Kubernetes 1.33, where a webhook must copy it from the Node.
  minimum: 3 # With a strict spread, pods stay pending rather than share fewer zones.

# With strict, brokers have a machine each and are spread evenly over zones. With preferred, only if possible.
spread: strict

updates:
  skipCheck: false # For the update that repairs an unhealthy cluster.
  checkSeconds: 60 # How long the Job waits for a healthy cluster.
  stopDelaySeconds: 600 # How long a pod delays its stop while the cluster cannot spare it.
  # A new pod has a new address. For this long it gets no leadership back, and an update does not stop the next pod.
  # Keep it above the time for which the cluster's DNS keeps an address, which is 30 seconds by default.
  dnsDelaySeconds: 35
  drainBytesPerSecond: 52428800
  # Refuses kubectl scale, and restarts while a pod is not ready. Needs Kubernetes 1.30 and cluster-wide permissions.
  admissionPolicy: false

# They run in each broker, behind the Service NAME-bootstrap.
services:
  registry: false # port 8081
  gateway: false # port 8082
  connect: false # port 8083
  console: false # port 9645
  consoleSecret: "" # A Secret whose key "secret" has 32 characters or more, so that sessions outlast a pod.

metrics:
  passwordSecret: "" # A Secret whose key "password" has 16 characters or more. Required unless plaintext is set.
  podMonitor:
    enabled: false
    labels: {}
    interval: 30s

networkPolicy:
  enabled: true
  clientsFrom: [] # Peers of a NetworkPolicy; by default everybody.
  metricsFrom: []

# Without it the platform chooses the user and the group, as OpenShift does.
fixedUser: true
# Fields that replace those of the chart's own, in nodes and Jobs.
podSecurityContext: {}

# For the nodes' pods. Jobs get only nodeSelector, tolerations and affinity.nodeAffinity.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
affinity: {} # In addition to the spread.
priorityClassName: ""
serviceAccountAnnotations: {}

jobs:
  podAnnotations: {}
  resources:
    requests: {cpu: 50m, memory: 64Mi}
    limits: {memory: 1Gi}
