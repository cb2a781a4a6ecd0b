{{- $role := .Values.kubernetesJobs }}
{{- $name := printf "%s-jobs" (include "carillon.fullname" .) }}
{{- $context := dict "root" . "role" $role "envs" (include "carillon.agentEnvs" (dict "root" . "role" $role) | fromYaml) "serviceAccount" $name }}
{{- if $role.enabled }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  labels:
    {{- include "carillon.labels" . | nindent 4 }}
  {{- with ($role.serviceAccount).annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
automountServiceAccountToken: false
{{- range $namespace := default (list .Release.Namespace) $role.namespaces }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
  namespace: {{ $namespace }}
  labels:
    {{- include "carillon.labels" $ | nindent 4 }}
rules:
  {{- ($.Files.Get "job-role.yaml" | fromYaml).rules | toYaml | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
  namespace: {{ $namespace }}
  labels:
    {{- include "carillon.labels" $ | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $name }}
subjects:
  - kind: ServiceAccount
    name: {{ $name }}
    namespace: {{ $.Release.Namespace }}
{{- end }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels: &labels
    {{- include "carillon.labels" . | nindent 4 }}
    app.kubernetes.io/component: jobs
spec:
  replicas: {{ $role.replicaCount }}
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
      containers:
        - {{ include "carillon.container" $context | indent 10 | trim }}
          args:
            - agent
            - --short-lived
            - --node-name=$(POD_NAME)
            - --kubernetes=only
            {{- include "carillon.args" $context | nindent 12 }}
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            {{- include "carillon.env" $context | nindent 12 }}
      volumes:
        # Another pod continues to watch the Jobs, so nothing has to be kept.
        - name: data
          emptyDir: {}
{{- end }}
