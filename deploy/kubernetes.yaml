# Six nodes in two shards on Kubernetes:
#   kubectl apply -f kubernetes.yaml
# Push the image to a registry that the cluster reads, and name it below. Clients
# in the cluster use http://sequitur:8085. docs/store/operations.md says why it is made so,
# and how to grow.
#
# Whoever reaches the ports reads and changes the store. This closes it from the beginning:
#   kvnode doors doors sequitur '*.sequitur-nodes' '*.sequitur-nodes.default.svc'
#   mv doors/ca.key .          # only a renewal needs it
#   kubectl create secret generic sequitur-doors --from-file=doors --from-literal=directory=/doors
# Clients that are no Go programs reach a single node by the longer name, with your namespace in it.

# Where nodes find each other. A store serves when all its nodes have met, so their
# names must be known before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: sequitur-nodes
  labels: {app.kubernetes.io/name: sequitur}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: sequitur}
  ports:
    - {name: http, port: 8085, targetPort: http}
---
# For clients: any node that is ready.
apiVersion: v1
kind: Service
metadata:
  name: sequitur
  labels: {app.kubernetes.io/name: sequitur}
spec:
  selector: {app.kubernetes.io/name: sequitur}
  ports:
    - {name: http, port: 8085, targetPort: http}
---
# Whoever drains machines takes one node at a time, and the next one when that is ready.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: sequitur
  labels: {app.kubernetes.io/name: sequitur}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: sequitur}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: sequitur
  labels: {app.kubernetes.io/name: sequitur}
spec:
  serviceName: sequitur-nodes
  replicas: 6
  # Not one after the other: the first would wait for the others before it is ready.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app.kubernetes.io/name: sequitur}
  template:
    metadata:
      labels: {app.kubernetes.io/name: sequitur}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # For others to get what only this pod has.
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: sequitur}
      containers:
        - name: kvnode
          image: kv-img
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - name: SOCKET_ADDRESS
              value: $(POD_NAME).sequitur-nodes:8085
            # The first nodes. More of them need not be named here: they join.
            - name: VIEW
              value: "sequitur-0.sequitur-nodes:8085,sequitur-1.sequitur-nodes:8085,sequitur-2.sequitur-nodes:8085,\
                sequitur-3.sequitur-nodes:8085,sequitur-4.sequitur-nodes:8085,sequitur-5.sequitur-nodes:8085"
            - name: SHARD_COUNT
              value: "2"
            # The store is closed if there is the secret of the first lines.
            - name: DOORS
              valueFrom:
                secretKeyRef: {name: sequitur-doors, key: directory, optional: true}
            # Clients are still sent here for a moment when the pod ends.
            - name: STOP_AFTER
              value: 3s
            - name: STOP_WITHIN
              value: 25s
          ports:
            - {name: http, containerPort: 8085}
          # Reading back a large store takes a while, during which the node answers already.
          livenessProbe:
            httpGet: {path: /healthz, port: http}
            periodSeconds: 10
            timeoutSeconds: 3
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 2
            timeoutSeconds: 3
            failureThreshold: 2
          # All keys and values are in memory.
          resources:
            requests: {cpu: 250m, memory: 1Gi}
            limits: {memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: doors, mountPath: /doors, readOnly: true}
      volumes:
        - name: doors
          secret: {secretName: sequitur-doors, optional: true, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
