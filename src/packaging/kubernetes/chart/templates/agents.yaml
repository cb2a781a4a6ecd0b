{{- $role := .Values.agent }}
{{- $context := dict "root" . "role" $role "envs" (include "carillon.agentEnvs" (dict "root" . "role" $role) | fromYaml) }}
{{- if $role.enabled }}
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: {{ include "carillon.fullname" . }}-agent
  labels: &labels
    {{- include "carillon.labels" . | nindent 4 }}
    app.kubernetes.io/component: agent
spec:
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
      {{- with $role.affinity }}
      affinity:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - {{ include "carillon.container" $context | indent 10 | trim }}
          args:
            - agent
            - --short-lived
            - --node-name=$(NODE_NAME)
            {{- range $key, $value := $role.tags }}
            - {{ printf "--tag=%s=%s" $key (toString $value) | quote }}
            {{- end }}
            {{- include "carillon.args" $context | nindent 12 }}
          env:
            - name: NODE_NAME
              valueFrom: { fieldRef: { fieldPath: spec.nodeName } }
            {{- include "carillon.env" $context | nindent 12 }}
      volumes:
        # What ran dies with its pod, and so does the record of it.
        - name: data
          emptyDir: {}
{{- end }}
