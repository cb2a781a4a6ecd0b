{{- if not .Values.existingSecret }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "carillon.fullname" . }}
  labels:
    {{- include "carillon.labels" . | nindent 4 }}
stringData:
  encrypt: {{ required "nodes need a key: --set encrypt=\"$(carillon keys generate)\", or existingSecret" .Values.encrypt | quote }}
{{- end }}
