# A cluster of three nodes, each broker and controller. Clients in the same
# namespace connect to gregor-bootstrap:9092. Kubernetes 1.28 or later.
apiVersion: v1
kind: ConfigMap
metadata:
  name: gregor
  labels: {app.kubernetes.io/name: gregor}
data:
  # The nodes' common settings; what differs is in the environment below.
  # After a change: kubectl rollout restart statefulset/gregor
  server.properties: |
    process.roles=broker,controller
    controller.quorum.voters=0@gregor-0.gregor:9093,1@gregor-1.gregor:9093,2@gregor-2.gregor:9093
    controller.listener.names=CONTROLLER
    log.dirs=/var/lib/kafka/data/log
    default.replication.factor=3
    min.insync.replicas=2
    offsets.topic.replication.factor=3
    transaction.state.log.replication.factor=3
    transaction.state.log.min.isr=2
    gregor.http.listener=:9644
---
# Gives each node its name. Nodes find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: gregor
  labels: {app.kubernetes.io/name: gregor}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: gregor}
  ports:
    - {name: kafka, port: 9092}
    - {name: controller, port: 9093}
    - {name: metrics, port: 9644}
---
apiVersion: v1
kind: Service
metadata:
  name: gregor-bootstrap
  labels: {app.kubernetes.io/name: gregor}
spec:
  selector: {app.kubernetes.io/name: gregor}
  ports:
    - {name: kafka, port: 9092, targetPort: kafka}
---
# Nodes are drained one at a time: two of three controllers must be up, and two
# replicas of every partition.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: gregor
  labels: {app.kubernetes.io/name: gregor}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: gregor}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: gregor
  labels: {app.kubernetes.io/name: gregor}
spec:
  replicas: 3
  serviceName: gregor
  # The first start needs two nodes at once. Updates are one by one all the same.
  podManagementPolicy: Parallel
  updateStrategy: {type: RollingUpdate}
  selector:
    matchLabels: {app.kubernetes.io/name: gregor}
  template:
    metadata:
      labels: {app.kubernetes.io/name: gregor}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false # its variables would be taken for settings
      terminationGracePeriodSeconds: 120
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: gregor}
      containers:
        - name: gregor
          image: gregor:latest
          imagePullPolicy: IfNotPresent
          env:
            - name: CLUSTER_ID # make your own: docker run --rm gregor gregor kafka-storage random-uuid
              value: 4L6g3nShT-eMCtK--X86sw
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: KAFKA_NODE_ID
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}
            - name: KAFKA_LISTENERS
              value: PLAINTEXT://:9092,CONTROLLER://:9093
            - name: KAFKA_ADVERTISED_LISTENERS
              value: PLAINTEXT://$(POD_NAME).gregor.$(POD_NAMESPACE).svc:9092
          ports:
            - {name: kafka, containerPort: 9092}
            - {name: controller, containerPort: 9093}
            - {name: metrics, containerPort: 9644}
          # A rolling update goes on to the next node when this one has every
          # record again. Until then it is not restarted either, for a day.
          startupProbe:
            exec: {command: [gregor, container, health, --in-sync]}
            periodSeconds: 5
            timeoutSeconds: 10
            failureThreshold: 17280
          readinessProbe:
            httpGet: {path: /health/ready, port: metrics}
            periodSeconds: 5
            timeoutSeconds: 5
          livenessProbe:
            httpGet: {path: /health/live, port: metrics}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          resources:
            requests: {cpu: 500m, memory: 512Mi}
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/kafka/data}
            - {name: config, mountPath: /mnt/shared/config}
      volumes:
        - name: config
          configMap: {name: gregor}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 10Gi}}
