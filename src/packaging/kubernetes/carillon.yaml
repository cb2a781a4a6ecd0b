---
# Machines are emptied one after the other, so that a majority lives.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: carillon-servers
  labels: &labels
    app.kubernetes.io/name: carillon
    app.kubernetes.io/instance: carillon
    app.kubernetes.io/component: server
spec:
  maxUnavailable: 1
  selector:
    matchLabels: *labels
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: carillon
  labels:
    app.kubernetes.io/name: carillon
    app.kubernetes.io/instance: carillon
automountServiceAccountToken: false
---
# Before a server ends, it looks whether it was removed or only restarts.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: carillon-server
  labels:
    app.kubernetes.io/name: carillon
    app.kubernetes.io/instance: carillon
rules:
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [carillon-server]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: carillon-server
  labels:
    app.kubernetes.io/name: carillon
    app.kubernetes.io/instance: carillon
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: carillon-server
subjects:
  - kind: ServiceAccount
    name: carillon
    namespace: default
---
# Clients: any server that is ready answers the API.
apiVersion: v1
kind: Service
metadata:
  name: carillon
  labels: &labels
    app.kubernetes.io/name: carillon
    app.kubernetes.io/instance: carillon
    app.kubernetes.io/component: server
spec:
  type: ClusterIP
  selector: *labels
  ports:
    - name: http
      port: 80
      targetPort: http
    # As in Dkron's chart.
    - name: http-dkron
      port: 8080
      targetPort: http
---
# Nodes find the servers by this name, also those that wait for others before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: carillon-servers
  labels: &labels
    app.kubernetes.io/name: carillon
    app.kubernetes.io/instance: carillon
    app.kubernetes.io/component: server
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: *labels
  ports:
    - name: links
      port: 6868
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: carillon-agent
  labels: &labels
    app.kubernetes.io/name: carillon
    app.kubernetes.io/instance: carillon
    app.kubernetes.io/component: agent
spec:
  selector:
    matchLabels: *labels
  template:
    metadata:
      labels: *labels
    spec:
      serviceAccountName: carillon
      # Jobs could use it.
      automountServiceAccountToken: false
      # After the drain, what still runs is stopped.
      terminationGracePeriodSeconds: 660
      securityContext:
        fsGroup: 1000
        runAsGroup: 1000
        runAsNonRoot: true
        runAsUser: 1000
      containers:
        - name: carillon
          image: "carillon:latest"
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            seccompProfile:
              type: RuntimeDefault
          volumeMounts:
            - name: data
              mountPath: /data
          args:
            - agent
            - --short-lived
            - --node-name=$(NODE_NAME)
            - "--tag=kind=worker"
            - --bind-addr=$(POD_IP)
            - --retry-join=carillon-servers
            - --retry-interval=2s
            - --drain-timeout=600s
            - --log-level=info
          env:
            - name: NODE_NAME
              valueFrom: { fieldRef: { fieldPath: spec.nodeName } }
            - name: POD_IP
              valueFrom: { fieldRef: { fieldPath: status.podIP } }
            - name: CARILLON_ENCRYPT
              valueFrom: { secretKeyRef: { name: carillon, key: encrypt } }
      volumes:
        # What ran dies with its pod, and so does the record of it.
        - name: data
          emptyDir: {}
---
# An upgrade replaces one server after the other, each when the last one has all that the cluster has. One that leads hands over first.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: carillon-server
  labels: &labels
    app.kubernetes.io/name: carillon
    app.kubernetes.io/instance: carillon
    app.kubernetes.io/component: server
spec:
  serviceName: carillon-servers
  replicas: 3
  # At first, none is ready before most of them have met.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  selector:
    matchLabels: *labels
  template:
    metadata:
      labels: *labels
    spec:
      serviceAccountName: carillon
      # It may only read the StatefulSet of the servers.
      automountServiceAccountToken: true
      # After the drain, what still runs is stopped.
      terminationGracePeriodSeconds: 660
      securityContext:
        fsGroup: 1000
        runAsGroup: 1000
        runAsNonRoot: true
        runAsUser: 1000
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: *labels
      containers:
        - name: carillon
          image: "carillon:latest"
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            seccompProfile:
              type: RuntimeDefault
          resources:
            limits:
              memory: 2Gi
            requests:
              memory: 512Mi
          volumeMounts:
            - name: data
              mountPath: /data
          args:
            - agent
            - --server
            - --node-name=$(POD_NAME)
            - --bootstrap-expect=3
            - --bind-addr=$(POD_IP)
            - --retry-join=carillon-servers
            - --retry-interval=2s
            - --drain-timeout=600s
            - --log-level=info
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: CARILLON_SECRETS_KEY
              valueFrom: { secretKeyRef: { name: carillon, key: secrets-key, optional: true } }
            - name: POD_IP
              valueFrom: { fieldRef: { fieldPath: status.podIP } }
            - name: CARILLON_ENCRYPT
              valueFrom: { secretKeyRef: { name: carillon, key: encrypt } }
          # A server that a lower replicaCount removes gives up its vote.
          lifecycle:
            preStop:
              exec: { command: [node, /carillon/bin/give-up-vote.cjs] }
          ports:
            - name: http
              containerPort: 8080
          # After a crash, the server first checks all its data. A restart would begin again, so this waits six hours.
          startupProbe:
            httpGet: { path: /health, port: http }
            periodSeconds: 2
            failureThreshold: 10800
          livenessProbe:
            httpGet: { path: /health, port: http }
            timeoutSeconds: 10
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /health/ready, port: http }
            periodSeconds: 2
            timeoutSeconds: 5
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 5Gi
