# Six nodes in two shards on Kubernetes:
#   kubectl apply -f kubernetes.yaml
# Push the image to a registry that Kubernetes can pull from, and set its name below.
# Clients inside Kubernetes use http://sequitur:8085. docs/store/kubernetes.md explains
# how to add and remove pods, and describes the Helm chart.
#
# Anyone who can reach the ports has full access. To start with TLS and authentication:
#   kvnode certs certs localhost 127.0.0.1 ::1 {sequitur,'*.sequitur-nodes'}{,.default,.default.svc,.default.svc.cluster.local}
#   mv certs/ca.key .          # needed only for renewal
#   kubectl create secret generic sequitur-doors --from-file=certs --from-literal=directory=/doors
# Replace "default" with your namespace. The braces need bash or zsh.

# Peer discovery. The cluster bootstraps only when all initial members have reached
# each other, so their names must resolve before they are ready.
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
# A drain evicts one pod at a time, and waits until it is ready again.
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
  # Applying this file undoes "kubectl scale", so keep this number current. Run "kvnode member remove" before you lower it.
  replicas: 6
  # An ordered start would deadlock: the first pod is not ready until the others run.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app.kubernetes.io/name: sequitur}
  template:
    metadata:
      labels: {app.kubernetes.io/name: sequitur}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # Time to hand over unreplicated writes.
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
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: sequitur}
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: sequitur}
      # The scheduler ignores both constraints on hosts without a zone label.
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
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
            # The initial members. Leave them and the next two values unchanged when you scale.
            - name: VIEW
              value: "sequitur-0.sequitur-nodes:8085,sequitur-1.sequitur-nodes:8085,sequitur-2.sequitur-nodes:8085,\
                sequitur-3.sequitur-nodes:8085,sequitur-4.sequitur-nodes:8085,sequitur-5.sequitur-nodes:8085"
            - name: SHARD_COUNT
              value: "2"
            - name: SHARD_REPLICAS
              value: "3"
            # Kubernetes 1.35 and later copy this label from the pod's node. Without it, ZONE is empty.
            - name: ZONE
              valueFrom:
                fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}
            - name: PHYSICAL_HOST
              valueFrom:
                fieldRef: {fieldPath: spec.nodeName}
            # These networks have full access without credentials. Narrow them to those of your pods and clients.
            - name: OPEN_TO
              value: 0.0.0.0/0,::/0
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef: {fieldPath: metadata.namespace}
            # The names of the clients' Service. Add any others under which clients reach the nodes without TLS.
            - name: HOST_ALLOWLIST
              value: sequitur,sequitur.$(POD_NAMESPACE),sequitur.$(POD_NAMESPACE).svc,sequitur.$(POD_NAMESPACE).svc.cluster.local
            # Enables TLS and authentication if the secret described at the top exists.
            - name: CERTS_DIR
              valueFrom:
                secretKeyRef: {name: sequitur-doors, key: directory, optional: true}
            # Once a pod has run with that secret, it does not start without it.
            - name: SECURITY_DOWNGRADE
              value: refuse
            # A terminating pod still receives requests for a moment.
            - name: STOP_AFTER
              value: 3s
            - name: STOP_WITHIN
              value: 25s
          ports:
            - {name: http, containerPort: 8085}
          # /healthz already responds while the node loads its data, which can take a while.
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
