# docs/how-to/kubernetes.md explains these values.

# The nodes of the main pool. More than one need a database.
replicas: 1

image:
  # Build it with deploy/Dockerfile, and push it to your registry.
  repository: assay
  # Empty: the chart's appVersion.
  tag: ""
  # Names of Secrets for that registry.
  pullSecrets: []

database:
  # PostgreSQL, without a password: postgres://assay@db1.plant/assay. Empty: SQLite on the pod's volume.
  url: ""
  # A Secret of yours with the password.
  passwordSecret: {name: "", key: password}
  # A Secret of yours with the CA of the server's certificate. Empty: the CAs of the image.
  caSecret: {name: "", key: ca.crt}

# A Secret of yours with admin.key, ca.key and gossip.key. Empty: the chart makes one. Argo CD needs one of yours.
existingSecret: ""

# A Service with an address is a LoadBalancer. One without is reached only from inside Kubernetes.
service:
  # An IP address or a DNS name for each pod, in the order of the pods. Cameras use these.
  podAddresses: []
  # One that leads to any pod, for browsers, the MES and PLCs.
  address: ""
  # For each LoadBalancer. {address} is replaced by its address, and spec.loadBalancerIP is then left out.
  annotations: {}

# Each pod's volume. Use a block device: results can be lost on NFS. Only the first installation reads these values.
storage:
  className: ""
  size: 100Gi

# For each pod. No CPU limit: throttling makes verdicts late. For a GPU, add its device plugin's limit, such as
# nvidia.com/gpu: 1. A node runs one inference thread for each requested CPU, unless config has inference.threads.
resources:
  requests: {cpu: "2", memory: 2Gi}
  limits: {memory: 4Gi}

# required: no two pods share a machine, and a pod without one waits. preferred: they may share one.
antiAffinity: required
nodeSelector: {}
tolerations: []
priorityClassName: ""

podLabels: {}
podAnnotations: {}

# Such as nvidia, where NVIDIA's container runtime is not the default.
runtimeClassName: ""
# For Intel and AMD GPUs: the number of the host's group render.
supplementalGroups: []

# How long a rolling update waits after each pod, so that cameras settle.
minReadySeconds: 20

# The nodes' configuration, as in docs/reference/settings.md. The Services get the ports of its section plc.
config: {}

# Recipes without template images, by name: --set-file recipes.board-top=board-top.yaml.
recipes: {}

# For files that config names, such as a webhook's secret_file. Both as in a Pod.
extraVolumes: []
extraVolumeMounts: []

# Further pools of nodes in the same cluster, by name. A pool states its replicas, and inherits what it does not set:
#   gpu:
#     replicas: 1
#     resources: {requests: {cpu: "8", memory: 8Gi}, limits: {memory: 16Gi, nvidia.com/gpu: 1}}
#     service: {podAddresses: [10.0.0.60]}
pools: {}

# Lets the Prometheus Operator scrape every pod.
serviceMonitor:
  enabled: false
  # A Secret of yours with assay.key, which is a key of the role monitor, and assay-ca.crt.
  secret: ""
  interval: 15s
  # The labels by which your Prometheus selects ServiceMonitors, such as release: prometheus.
  labels: {}
