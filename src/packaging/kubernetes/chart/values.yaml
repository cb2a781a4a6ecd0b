# What Dkron's chart has as well means the same here.
image:
  # Build it from the Dockerfile, and push it to a registry that your nodes reach.
  repository: carillon
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []
nameOverride: ""
fullnameOverride: ""

# Key of all that nodes say to each other, from `carillon keys generate`. Whoever has it can run commands on every node.
encrypt: ""
# Instead: the name of a Secret that has it as `encrypt`, and, if jobs use secrets, their key as `secrets-key`.
existingSecret: ""

# A pod that is stopped lets its jobs run on for so long. Upgrades wait for that.
drainSeconds: 600

# Environment variables of the servers, such as CARILLON_MAIL_HOST: mail.example.com. Agents also get them, except for
# CARILLON_ variables, and DKRON_ variables with credentials or settings that are only meant for servers.
envs: {}

serviceAccount:
  create: true
  annotations: {}
  name: ""

server:
  # 1, 3 or 5. Of three one may fail, of five two. Servers that a lower number removes give up their votes.
  replicaCount: 3
  log:
    level: info
  # Of the API and the web interface, which also have Dkron's port 8080.
  service:
    type: ClusterIP
    port: 80
  # For outbound agents, pings and webhooks. With a `url`, a second service has their port, which serves nothing of the API.
  inbound:
    # The URL at which other hosts reach this service, for example through an Ingress.
    url: ""
    type: ClusterIP
    port: 8090
  persistence:
    # Of a disk that one node has to itself, not of a network file system. Empty: the cluster's default.
    storageClass: ""
    size: 5Gi
  # An existing etcd that keeps the log instead: its members, as https://etcd:2379, and a Secret with ca.crt, tls.crt and tls.key.
  etcd:
    endpoints: []
    existingSecret: ""
  podAnnotations: {}
  podSecurityContext: &user
    runAsNonRoot: true
    runAsUser: 1000
    runAsGroup: 1000
    fsGroup: 1000
  # Unless the container runs as root or is given privileges, the chart adds what Pod Security `restricted` requires.
  securityContext: {}
  # Meant for up to 50,000 jobs. If jobs run on the servers, add the memory of their processes.
  resources:
    requests:
      memory: 512Mi
    limits:
      memory: 2Gi
  nodeSelector: {}
  tolerations: []
  # Empty: servers keep apart where they can.
  affinity: {}

agent:
  # False: jobs run on the servers.
  enabled: true
  log:
    level: info
  # By which jobs choose their nodes.
  tags:
    kind: worker
  # Environment variables of the agents, such as CARILLON_MAX_EXECUTIONS: "10". Jobs can read them.
  envs: {}
  podAnnotations: {}
  podSecurityContext: *user
  securityContext: {}
  resources: {}
  nodeSelector: {}
  tolerations: []
  affinity: {}

# Pods that run jobs with the executor `kubernetes`, and no others. Only they may create Kubernetes Jobs.
kubernetesJobs:
  enabled: false
  # If one of these pods fails, another one continues to watch its Jobs.
  replicaCount: 2
  # Namespaces in which jobs may run. Empty: that of the release.
  namespaces: []
  serviceAccount:
    # These pods have their own service account. For outputs in S3 on EKS, set eks.amazonaws.com/role-arn here too.
    annotations: {}
  log:
    level: info
  # Environment variables of these pods.
  envs: {}
  podAnnotations: {}
  podSecurityContext: *user
  securityContext: {}
  resources: {}
  nodeSelector: {}
  tolerations: []
  affinity: {}
