{{- if .Values.serviceAccount.create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "carillon.serviceAccount" . }}
  labels:
    {{- include "carillon.labels" . | nindent 4 }}
  {{- with .Values.serviceAccount.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
automountServiceAccountToken: false
---
# Before a server ends, it looks whether it was removed or only restarts.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ include "carillon.fullname" . }}-server
  labels:
    {{- include "carillon.labels" . | nindent 4 }}
rules:
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [{{ include "carillon.fullname" . }}-server]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ include "carillon.fullname" . }}-server
  labels:
    {{- include "carillon.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ include "carillon.fullname" . }}-server
subjects:
  - kind: ServiceAccount
    name: {{ include "carillon.serviceAccount" . }}
    namespace: {{ .Release.Namespace }}
{{- end }}
