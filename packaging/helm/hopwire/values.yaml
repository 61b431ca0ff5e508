# docs/start/kubernetes.md explains these values.

# mesh: every pod serves clients, has its own volume, and bridges to all others.
# failover: one pod serves clients from a database, and the others stand by.
# replicated: one pod serves clients, and each pod has a copy of its messages on its own volume.
mode: mesh
# A replicated group needs an odd number, usually 3 or 5; there, 2 means 3.
replicas: 2

image:
  # Push the image of `make dist` or of the Dockerfile to your registry, and name it here.
  repository: hopwire
  # The default is the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# The name of all objects. The default is RELEASE-hopwire.
fullnameOverride: ""
clusterDomain: cluster.local
# The address that brokers listen on. "$(POD_IP)" leaves out loopback, and so kubectl port-forward.
bindAddress: 0.0.0.0

auth:
  # The user of clients. It is in the group "clients", and that of the bridges in "brokers".
  username: app
  # A Secret with the keys password, mesh-password, console-password, metrics-username ("metrics")
  # and metrics-password; in mode replicated also replication-token, of at least 16 characters.
  # Without one, the chart makes it with random passwords.
  existingSecret: ""
  # More users, such as {name: billing, groups: [billing]}. Each has the key password-NAME in the Secret.
  users: []
  # Permissions of groups, such as {queue: "orders.>", read: [billing], write: [clients], admin: [clients]},
  # or the same with topic. With any entry, users have no other permissions; without one, they have all.
  rights: []

tls:
  # A Secret with tls.crt, tls.key and ca.crt, as cert-manager writes it. With it, every port has TLS.
  # In a mesh or a replicated group the certificate needs the name
  # *.FULLNAME-pods.NAMESPACE.svc.CLUSTERDOMAIN.
  secretName: ""
  # In place of secretName, the chart makes a certificate authority (CA) and a certificate.
  generate: false
  # More DNS names for that certificate, such as that of a load balancer.
  extraNames: []
  # Clients and peers must present a certificate from ca.crt.
  needClientAuth: false

# The ports of the protocols; 0 is off.
ports:
  openwire: 61616
  amqp: 0
  stomp: 0
  mqtt: 0
  ws: 0

# In the modes failover and replicated, OpenWire clients and bridges leave a master that has been
# unresponsive for two to three times this many milliseconds.
# Keep nested.soTimeout in the Java clients' URL at three times this value plus 1000.
offeredInactivityDuration: 2000

# In the mode replicated, a master that has not responded for this many milliseconds is replaced. The
# default is 1000. Raise both values if pods can be paused or throttled for longer.
electionTimeout: null

# In the mode replicated, every pod takes clients, and a slave passes them on to the master. The
# Service then selects all pods, and they need no permissions in Kubernetes.
relayClients: false

# In the mode replicated, a job runs before each sync of Argo CD. Like helm upgrade, it refuses an
# update that would stop a second pod while one is down. The job must reach the Kubernetes API.
syncGuard: true

service:
  type: ClusterIP
  # Adds port 8161, with the console and the API, as one address for a scaler such as KEDA. Whoever
  # reaches the Service then reaches that login.
  console: false
  annotations: {}

networkPolicy:
  # Only the pods themselves reach the port of their peers, and only pods of this namespace with the
  # label FULLNAME-client=true those of the protocols.
  enabled: false
  # More sources for the protocols, as in the "from" of a NetworkPolicy.
  clients: []
  # The sources for the ports 8161 and 1099 (JMX), such as Prometheus. Probes and kubectl
  # port-forward need none.
  console: []
  # The pods reach only each other, port 53, and for the cluster's API the ports 443 and 6443.
  restrictEgress: false
  # Where that API is, such as {ipBlock: {cidr: 10.0.0.1/32}}. The default is any address.
  apiServer: []
  # More egress rules: for a database, a directory, an identity provider or other brokers.
  egress: []

mesh:
  # How long a pod that is scaled in may take to hand its messages to a peer; 0 turns that off.
  handOverSeconds: 300
  # A client gets on any pod what one broker would give. Its client id is then connected only once.
  roamingClients: true
  # The backlog of a durable subscriber follows it to another pod. false turns roamingClients off too.
  followDurable: true
  # A queue's messages stay on their pod while its consumers keep up, so that more pods carry more
  # load. With false, the pods take turns.
  preferLocalConsumers: false
  # A pod whose volume has stalled closes its clients and its links, if another pod is healthy. With
  # false, it only stops being ready.
  leaveOnDiskStall: false
  # Unconfirmed messages wait for a pod that has vanished until it returns or is retired. A number
  # of milliseconds limits that wait, and they are then delivered twice if that pod had stored them.
  inDoubtTimeout: ""
  storage:
    size: 8Gi
    # The default is the cluster's.
    storageClassName: ""

failover:
  # Such as jdbc:postgresql://db:5432/hopwire, or a jdbc:mysql: or jdbc:mariadb: URL.
  # Do not put the password here.
  url: ""
  username: hopwire
  # The Secret and its key that hold the database's password.
  existingSecret: ""
  passwordKey: password
  # A Secret whose ca.crt is mounted for ?sslmode=verify-full&sslrootcert=/etc/hopwire/database/ca.crt
  caSecret: ""
  # A standby takes over this long after the master has last renewed its lease.
  leaseSeconds: 10

replicated:
  storage:
    # Leave room for about three times the store, plus 1 GiB.
    size: 8Gi
    # The default is the cluster's.
    storageClassName: ""

metrics:
  serviceMonitor:
    # Needs the Prometheus Operator.
    enabled: false
    interval: 30s
    labels: {}

jmx:
  # Serves JMX on port 1099 of each pod, to the users admin and metrics of the console.
  enabled: false
  # The host that JMX clients are told to connect to, such as localhost for kubectl port-forward with
  # TLS. The default is the address that a client has reached, or with TLS the pod's name.
  publicHost: ""

# Additions to activemq.xml. All but the attributes are XML.
config:
  # Attributes of <broker>, such as schedulerSupport: true
  attributes: {}
  # <policyEntry> elements
  policyEntries: ""
  # <authenticationUser> elements
  users: ""
  # Elements of <plugins>
  plugins: ""
  # <networkConnector> elements
  networkConnectors: ""
  # Other elements of <broker>, such as <systemUsage>
  broker: ""

resources:
  requests:
    cpu: 250m
    memory: 1Gi
  limits:
    memory: 1Gi

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 999
  runAsGroup: 999
  fsGroup: 999
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault

podAnnotations: {}
nodeSelector: {}
tolerations: []
# The default prefers a node of its own for each pod.
affinity: {}
extraArgs: []
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
