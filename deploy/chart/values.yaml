# docs/store/kubernetes.md explains how to install, scale and secure a cluster.

# The name of the StatefulSet and of the clients' Service. The default is the name of the release. It cannot change.
name: ""

# Push the image to a registry that Kubernetes can pull from, and give its name and tag.
image: kv-img
imagePullPolicy: IfNotPresent
imagePullSecrets: []

# The size at which the cluster forms. These values cannot change: use "kvnode shard reshard" and "kvnode shard replicas".
initial:
  shards: 1
  replicas: 3 # of each shard

# The number of pods. Those that no shard needs are spares. Without this value, an installation has shards times replicas
# pods, and an upgrade keeps the current number.
pods: null

# The id that "kvnode status" prints. Set it once the cluster has formed, so that pods without their volumes never form
# another one.
clusterID: ""

# The volume of each pod. These values cannot change.
storage:
  size: 10Gi
  className: "" # the default class

# All keys must fit in memory, but most values can stay on disk; see docs/store/capacity.md.
# A pod requests as much memory as its limit, unless you set another request.
resources:
  requests: {cpu: 250m}
  limits: {memory: 1Gi}

tls:
  # TLS and authentication, for clients and peers. Without them, anyone who can reach a pod has full access.
  enabled: false
  # A Secret with the files of "kvnode certs". Without it, the chart generates the Secret NAME-certs.
  existingSecret: ""
  # Further DNS names and IP addresses for the generated certificate, such as those of a load balancer.
  extraNames: []
  extraIPs: []
  # Further lines for the generated clients file, as printed by "kvnode client".
  clients: []
  clusterDomain: cluster.local

# A CronJob that backs up the cluster.
backup:
  claim: "" # an existing PersistentVolumeClaim, with room for one more backup than you keep. Without it, there is no CronJob
  schedule: "0 3 * * *" # in UTC
  keep: 7

# Starts a new cluster with old data. The release first has only a Job, which fills the volume of the first pod.
restore:
  file: "" # a backup in the claim below, or - for the Job's standard input
  claim: ""
  recoverClaims: [] # instead of a backup: the claims of a stopped cluster, which are only read
  extraArgs: [] # for "kvnode restore" or "kvnode recover"
  done: false # set it once the Job has succeeded, to replace the Job with the pods

# Objects for the Prometheus operator.
prometheus:
  podMonitor: false
  rules: false # needs podMonitor
  labels: {} # by which your Prometheus selects them

networkPolicy:
  enabled: false
  # Who may connect besides the cluster's own pods. The default is every pod in the namespace. Include Prometheus.
  from:
    - podSelector: {}

# Further settings of kvnode, such as {name: REPLACE_AFTER, value: 10m}.
extraEnv: []

podAnnotations: {}
nodeSelector: {}
tolerations: []
affinity: {}
