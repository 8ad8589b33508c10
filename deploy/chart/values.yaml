# See docs/kubernetes.md.

# standalone: one pod with a name server and a broker.
# elected: a replica group with automatic failover, its name servers, and etcd.
mode: standalone

# Built from deploy/Dockerfile.
image:
  repository: agena
  # Default: the chart's appVersion. Quote a tag such as "1.0" or "007", which YAML reads as 1 and 7.
  tag: ""
  pullPolicy: IfNotPresent
  # Names of Secrets.
  pullSecrets: []

broker:
  name: broker-a
  # standalone: the number of shards, or 0 for one broker without shards.
  shards: 0
  # elected: the number of brokers. A message is acknowledged when at least two have it.
  replicas: 3
  # Keys of docs/settings.md, such as `fileReservedTime: 168`.
  settings: {}
  # Further entries of the container's `env`, for example with a `secretKeyRef`.
  env: []
  storage: { size: 50Gi, className: "" }
  # The page cache counts towards a memory limit, and CPU throttling delays heartbeats.
  resources:
    requests: { cpu: "1", memory: 2Gi }

# Only for the mode `elected`.
nameServer:
  replicas: 3
  settings: {}
  env: []
  # For the KV configs.
  storage: { size: 1Gi, className: "" }
  resources:
    requests: { cpu: 100m, memory: 256Mi }

# Only for the mode `elected`.
etcd:
  # The members of an existing etcd. Without them, the chart runs three of its own.
  urls: []
  # For an existing etcd: a Secret with the keys `username` and `password`.
  userSecret: ""
  # For an existing etcd: a Secret with the key `ca.crt`.
  caSecret: ""
  # For an existing etcd: a Secret with a client certificate in `tls.crt` and `tls.key`.
  certificateSecret: ""
  # For the chart's own: the target `etcd` of deploy/Dockerfile, or any image with `etcd` on its path.
  image: agena-etcd:0.6.0
  storage: { size: 4Gi, className: "" }
  resources:
    requests: { cpu: 100m, memory: 256Mi }

# Give it a Secret or the passwords, or turn it off with `enabled: false`.
accessControl:
  # A Secret with the keys `initAuthenticationUser` and `innerClientAuthenticationCredentials`.
  existingSecret: ""
  # Without that: the passwords of the Super users `admin` and `brokers`.
  adminPassword: ""
  brokersPassword: ""

tls:
  # A Secret with `tls.crt`, `tls.key` and `ca.crt`, as cert-manager writes it. It turns TLS on.
  existingSecret: ""
  # `permissive` also accepts plaintext.
  mode: enforcing
  # `mutual: true` accepts only clients with a certificate from that CA. Only `false` undoes that.
# For clients outside the cluster.
external:
  enabled: false
  # NodePort or LoadBalancer.
  type: NodePort
  # The name or IP address at which these clients reach the ports.
  host: ""
  # elected: one for each broker, if they differ from `host`, as those of load balancers do.
  brokerHosts: []
  nameServerPort: 30876
  grpcPort: 30081
  # Of the first broker or shard. The others are 10 apart.
  brokerPort: 30911
  annotations: {}
  loadBalancerSourceRanges: []

metrics:
  # Serves /metrics on brokers (5557) and name servers (5559), and annotates their pods for Prometheus.
  enabled: true
  # For the Prometheus Operator.
  podMonitor: { enabled: false, labels: {} }

# For each of brokers, name servers and etcd. With 0, a node cannot be drained until you delete its pod.
disruptionBudget: { maxUnavailable: 1 }
# Whether pods of one kind run on different nodes: `preferred` or `required`.
antiAffinity: preferred
nodeSelector: {}
tolerations: []
podAnnotations: {}
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10911
  runAsGroup: 10911
  fsGroup: 10911
  # Otherwise every start visits all files of the store.
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
# Keep it above the brokers' shutdownTimeoutMs (28 s).
terminationGracePeriodSeconds: 30
clusterDomain: cluster.local
# elected: how long DNS caches keep a pod's previous address. A new pod is not ready before that.
dnsCacheSeconds: 30
# Checks that an upgrade skips, as their errors name them: `CHECK@REVISION`.
skipChecks: []
