{{- define "carillon.name" -}}
{{- default .Chart.Name .Values.nameOverride | trunc 40 | trimSuffix "-" }}
{{- end }}

{{- define "carillon.fullname" -}}
{{- $name := include "carillon.name" . }}
{{- $full := contains $name .Release.Name | ternary .Release.Name (printf "%s-%s" .Release.Name $name) }}
{{- default $full .Values.fullnameOverride | trunc 40 | trimSuffix "-" }}
{{- end }}

{{- define "carillon.labels" -}}
app.kubernetes.io/name: {{ include "carillon.name" . }}
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "carillon.secret" -}}
{{- default (include "carillon.fullname" .) .Values.existingSecret }}
{{- end }}

{{- define "carillon.serviceAccount" -}}
{{- default (.Values.serviceAccount.create | ternary (include "carillon.fullname" .) "default") .Values.serviceAccount.name }}
{{- end }}

{{/* What pods of servers and agents have alike; `.role` is the part of the values that is about them. */}}
{{- define "carillon.pod" -}}
{{- with .root.Values.imagePullSecrets }}
imagePullSecrets:
  {{- toYaml . | nindent 2 }}
{{- end }}
serviceAccountName: {{ default (include "carillon.serviceAccount" .root) .serviceAccount }}
{{- if .readsStatefulSet }}
# It may only read the StatefulSet of the servers.
automountServiceAccountToken: true
{{- else if .serviceAccount }}
# The pods only run Kubernetes Jobs, so no other job can use it.
automountServiceAccountToken: true
{{- else }}
# Jobs could use it.
automountServiceAccountToken: false
{{- end }}
# After the drain, what still runs is stopped.
terminationGracePeriodSeconds: {{ add .root.Values.drainSeconds 60 }}
{{- with .role.podSecurityContext }}
securityContext:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .role.nodeSelector }}
nodeSelector:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .role.tolerations }}
tolerations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{/*
Variables of agents. Their jobs can read them, so they must not contain credentials. Carillon's settings for agents are
only in `.role.envs`, because those in `envs` are for servers. Those of Dkron are for both, as in Dkron's chart.
*/}}
{{- define "carillon.agentEnvs" -}}
{{- $envs := dict }}
{{- range $name, $value := .root.Values.envs }}
{{- if not (regexMatch "^(CARILLON_|DKRON_(MAIL|.*(KEY|PASSWORD|TOKEN|ENCRYPT|SECRET|WEBHOOK|EXECUTOR_MODE|MAX_EXECUTIONS)))" $name) }}
{{- $_ := set $envs $name $value }}
{{- end }}
{{- end }}
{{- toYaml (merge (deepCopy .role.envs) $envs) }}
{{- end }}

{{- define "carillon.container" -}}
{{- if regexMatch "(^|/)dkron/dkron$" .root.Values.image.repository }}
{{- fail (printf "image.repository: %s is Dkron's image. Build Carillon's from its Dockerfile, push it to your registry, and name it here" .root.Values.image.repository) }}
{{- end }}
name: carillon
image: "{{ .root.Values.image.repository }}:{{ default .root.Chart.AppVersion .root.Values.image.tag }}"
imagePullPolicy: {{ .root.Values.image.pullPolicy }}
{{- /* The defaults meet the Pod Security level `restricted`. They would break containers that are given privileges. */}}
{{- $own := default dict .role.securityContext }}
{{- $all := mergeOverwrite (deepCopy (default dict .role.podSecurityContext)) $own }}
{{- $isRoot := or (not $all.runAsNonRoot) (eq (toString $all.runAsUser) "0") }}
{{- $defaults := dict }}
{{- if not (or $isRoot $own.privileged $own.allowPrivilegeEscalation (dig "capabilities" "add" list $own)) }}
{{- $seccomp := default (dict "type" "RuntimeDefault") $all.seccompProfile }}
{{- $defaults = dict "allowPrivilegeEscalation" false "capabilities" (dict "drop" (list "ALL")) "seccompProfile" $seccomp }}
{{- end }}
{{- with mergeOverwrite $defaults $own }}
securityContext:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .role.resources }}
resources:
  {{- toYaml . | nindent 2 }}
{{- end }}
volumeMounts:
  - name: data
    mountPath: /data
{{- end }}

{{/* Of every node: where it listens, whom it joins. */}}
{{- define "carillon.args" -}}
- --bind-addr=$(POD_IP)
- --retry-join={{ include "carillon.fullname" .root }}-servers
- --retry-interval=2s
- --drain-timeout={{ .root.Values.drainSeconds }}s
- --log-level={{ .role.log.level }}
{{- end }}

{{- define "carillon.env" -}}
- name: POD_IP
  valueFrom: { fieldRef: { fieldPath: status.podIP } }
- name: CARILLON_ENCRYPT
  valueFrom: { secretKeyRef: { name: {{ include "carillon.secret" .root }}, key: encrypt } }
{{- range $name, $value := .envs }}
- name: {{ $name }}
  value: {{ $value | quote }}
{{- end }}
{{- end }}
