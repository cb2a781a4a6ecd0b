{{- $role := .Values.server }}
{{- $name := include "carillon.fullname" . }}
{{- $context := dict "root" . "role" $role "envs" .Values.envs "readsStatefulSet" .Values.serviceAccount.create }}
{{- if dig "autoscaling" "enabled" false $role }}
{{- fail "server.autoscaling: servers vote, so their number is fixed by server.replicaCount" }}
{{- end }}
# Clients: any server that is ready answers the API.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: &labels
    {{- include "carillon.labels" . | nindent 4 }}
    app.kubernetes.io/component: server
spec:
  type: {{ $role.service.type }}
  selector: *labels
  ports:
    - name: http
      port: {{ $role.service.port }}
      targetPort: http
    {{- if ne (int $role.service.port) 8080 }}
    # As in Dkron's chart.
    - name: http-dkron
      port: 8080
      targetPort: http
    {{- end }}
{{- if ($role.inbound).url }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-inbound
  labels: &labels
    {{- include "carillon.labels" . | nindent 4 }}
    app.kubernetes.io/component: server
spec:
  type: {{ default "ClusterIP" $role.inbound.type }}
  selector: *labels
  ports:
    - name: inbound
      port: {{ default 8090 $role.inbound.port }}
      targetPort: inbound
{{- end }}
---
# Nodes find the servers by this name, also those that wait for others before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-servers
  labels: &labels
    {{- include "carillon.labels" . | nindent 4 }}
    app.kubernetes.io/component: server
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: *labels
  ports:
    - name: links
      port: 6868
---
# Machines are emptied one after the other, so that a majority lives.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}-servers
  labels: &labels
    {{- include "carillon.labels" . | nindent 4 }}
    app.kubernetes.io/component: server
spec:
  maxUnavailable: 1
  selector:
    matchLabels: *labels
---
# An upgrade replaces one server after the other, each when the last one has all that the cluster has. One that leads hands over first.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}-server
  labels: &labels
    {{- include "carillon.labels" . | nindent 4 }}
    app.kubernetes.io/component: server
spec:
  serviceName: {{ $name }}-servers
  replicas: {{ $role.replicaCount }}
  # At first, none is ready before most of them have met.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  selector:
    matchLabels: *labels
  template:
    metadata:
      labels: *labels
      {{- with $role.podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- include "carillon.pod" $context | trim | nindent 6 }}
      affinity:
        {{- with $role.affinity }}
        {{- toYaml . | nindent 8 }}
        {{- else }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: *labels
        {{- end }}
      {{- with $role.etcd.existingSecret }}
      volumes:
        - name: etcd
          secret: { secretName: {{ . }} }
      {{- end }}
      containers:
        - {{ include "carillon.container" $context | indent 10 | trim }}
            {{- if $role.etcd.existingSecret }}
            - name: etcd
              mountPath: /etcd
            {{- end }}
          args:
            - agent
            - --server
            - --node-name=$(POD_NAME)
            - --bootstrap-expect={{ $role.replicaCount }}
            {{- include "carillon.args" $context | nindent 12 }}
            {{- with ($role.inbound).url }}
            - --inbound-addr=:8090
            - {{ printf "--inbound-url=%s" . | quote }}
            {{- end }}
            {{- with $role.etcd.endpoints }}
            - --log=etcd
            - --etcd-endpoints={{ join "," . }}
            {{- end }}
            {{- if $role.etcd.existingSecret }}
            - --etcd-ca-file=/etcd/ca.crt
            - --etcd-cert-file=/etcd/tls.crt
            - --etcd-key-file=/etcd/tls.key
            {{- end }}
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: CARILLON_SECRETS_KEY
              valueFrom: { secretKeyRef: { name: {{ include "carillon.secret" . }}, key: secrets-key, optional: true } }
            {{- include "carillon.env" $context | nindent 12 }}
          {{- if .Values.serviceAccount.create }}
          # A server that a lower replicaCount removes gives up its vote.
          lifecycle:
            preStop:
              exec: { command: [node, /carillon/bin/give-up-vote.cjs] }
          {{- end }}
          ports:
            - name: http
              containerPort: 8080
            {{- if ($role.inbound).url }}
            - name: inbound
              containerPort: 8090
            {{- end }}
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
        {{- with $role.persistence.storageClass }}
        storageClassName: {{ . }}
        {{- end }}
        resources:
          requests:
            storage: {{ $role.persistence.size }}
