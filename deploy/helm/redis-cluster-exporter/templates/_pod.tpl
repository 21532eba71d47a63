{{- /* The pod template of the Deployment and the StatefulSet. */}}
{{- define "redis-cluster-exporter.pod" -}}
{{- $persistence := include "redis-cluster-exporter.persistence" . | fromYaml }}
{{- $hasRepairVolume := and (not $persistence.volume) (ne (toString (.Values.repairFiles).emptyDir) "false") }}
{{- $annotations := deepCopy (.Values.podAnnotations | default dict) }}
{{- $evictable := "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes" }}
{{- if and $hasRepairVolume (not (hasKey $annotations $evictable)) }}{{ $_ := set $annotations $evictable "repair-files" }}{{ end }}
{{- $secrets := .Values.existingSecrets }}
{{- with .Values.web.existingSecret }}{{ $secrets = append $secrets . | uniq }}{{ end -}}
metadata:
  annotations:
    kubectl.kubernetes.io/default-container: exporter
    {{- if not .Values.existingConfigMap }}
    # A new configuration replaces the pods.
    checksum/config: {{ toYaml .Values.config | sha256sum }}
    {{- end }}
    {{- with $annotations }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  labels:
    {{- include "redis-cluster-exporter.labels" (list . .Values.podLabels) | nindent 4 }}
spec:
  serviceAccountName: {{ include "redis-cluster-exporter.serviceAccountName" . }}
  automountServiceAccountToken: false
  enableServiceLinks: false
  terminationGracePeriodSeconds: 15
  {{- with .Values.imagePullSecrets }}
  imagePullSecrets:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  securityContext:
    {{- toYaml .Values.podSecurityContext | nindent 4 }}
  containers:
    - name: exporter
      image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      args:
        - --config.file=/etc/redis-cluster-exporter/config.yaml
        {{- with .Values.web.existingSecret }}
        - --web.config.file=/run/secrets/{{ . }}/web.yml
        {{- end }}
        {{- if $persistence.volume }}
        - --storage.path=/var/lib/redis-cluster-exporter
        {{- end }}
        {{- with .Values.extraArgs }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- if or $persistence.volume $hasRepairVolume }}
      # For the files of `repair save`.
      workingDir: /repair
      {{- end }}
      {{- $prefix := include "redis-cluster-exporter.commandPrefix" . }}
      {{- if or $prefix .Values.extraEnv (gt (int .Values.shardCount) 1) }}
      env:
        {{- with $prefix }}
        - name: REDIS_CLUSTER_EXPORTER_DEFAULTS__OPERATOR__EXPORTER
          value: {{ quote . }}
        {{- end }}
        {{- if gt (int .Values.shardCount) 1 }}
        # The name of the pod ends in its index.
        - name: REDIS_CLUSTER_EXPORTER_SHARD__INDEX
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: REDIS_CLUSTER_EXPORTER_SHARD__COUNT
          value: {{ .Values.shardCount | quote }}
        {{- end }}
        {{- with .Values.extraEnv }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- end }}
      ports:
        - name: http
          containerPort: 19121
      # Ready after the first poll of every cluster, whether the clusters are healthy or not.
      startupProbe:
        {{- include "redis-cluster-exporter.probe" (dict "web" .Values.web "path" "/-/ready") | nindent 8 }}
        periodSeconds: 2
        failureThreshold: 30
      readinessProbe:
        {{- include "redis-cluster-exporter.probe" (dict "web" .Values.web "path" "/-/ready") | nindent 8 }}
        periodSeconds: 10
      # Fails while a poll loop stands still. A cluster that does not reply is no reason for a restart.
      livenessProbe:
        {{- include "redis-cluster-exporter.probe" (dict "web" .Values.web "path" "/-/healthy") | nindent 8 }}
        periodSeconds: 10
        failureThreshold: 6
      resources:
        {{- toYaml .Values.resources | nindent 8 }}
      securityContext:
        {{- toYaml .Values.securityContext | nindent 8 }}
      volumeMounts:
        - name: config
          mountPath: /etc/redis-cluster-exporter
          readOnly: true
        {{- range $index, $name := $secrets }}
        - name: secret-{{ $index }}
          mountPath: /run/secrets/{{ $name }}
          readOnly: true
        {{- end }}
        {{- if $persistence.volume }}
        - name: state
          mountPath: /var/lib/redis-cluster-exporter
        - name: state
          mountPath: /repair
        {{- else if $hasRepairVolume }}
        - name: repair-files
          mountPath: /repair
        {{- end }}
        {{- with .Values.extraVolumeMounts }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumes:
    - name: config
      configMap:
        name: {{ include "redis-cluster-exporter.configMapName" . }}
    {{- range $index, $name := $secrets }}
    - name: secret-{{ $index }}
      secret:
        secretName: {{ $name }}
        # 0440
        defaultMode: 288
    {{- end }}
    {{- if eq $persistence.volume "emptyDir" }}
    - name: state
      emptyDir: {}
    {{- else if has $persistence.volume (list "claim" "existingClaim") }}
    - name: state
      persistentVolumeClaim:
        claimName: {{ $persistence.existingClaim | default (include "redis-cluster-exporter.fullname" .) | quote }}
    {{- else if $hasRepairVolume }}
    - name: repair-files
      emptyDir: {}
    {{- end }}
    {{- with .Values.extraVolumes }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  {{- with .Values.priorityClassName }}
  priorityClassName: {{ . }}
  {{- end }}
  {{- with .Values.nodeSelector }}
  nodeSelector:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with .Values.tolerations }}
  tolerations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- if .Values.affinity }}
  affinity:
    {{- toYaml .Values.affinity | nindent 4 }}
  {{- else if gt (int .Values.replicaCount) 1 }}
  affinity:
    podAntiAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        - topologyKey: kubernetes.io/hostname
          labelSelector:
            matchLabels:
              {{- include "redis-cluster-exporter.selectorLabels" . | nindent 14 }}
  {{- end }}
  {{- if .Values.topologySpreadConstraints }}
  topologySpreadConstraints:
    {{- toYaml .Values.topologySpreadConstraints | nindent 4 }}
  {{- else if gt (int .Values.replicaCount) 1 }}
  topologySpreadConstraints:
    - maxSkew: 1
      topologyKey: topology.kubernetes.io/zone
      whenUnsatisfiable: ScheduleAnyway
      labelSelector:
        matchLabels:
          {{- include "redis-cluster-exporter.selectorLabels" . | nindent 10 }}
  {{- end }}
{{- end }}

{{- /* The words before a printed call of the exporter. Empty if the values have their own. */}}
{{- define "redis-cluster-exporter.commandPrefix" -}}
{{- $workload := include "redis-cluster-exporter.workload" . | fromYaml }}
{{- $isGiven := or (((.Values.config).defaults).operator).exporter (contains "DEFAULTS__OPERATOR__EXPORTER" (toJson .Values.extraEnv)) }}
{{- if not $isGiven -}}
kubectl --namespace {{ .Release.Namespace }} exec -it {{ lower $workload.kind }}/{{ $workload.name }} --
{{- end }}
{{- end }}

{{- define "redis-cluster-exporter.probe" -}}
{{- if .web.clientCertificates -}}
tcpSocket:
  port: http
{{- else -}}
httpGet:
  path: {{ .path }}
  port: http
  {{- if .web.tls }}
  scheme: HTTPS
  {{- end }}
{{- end }}
{{- end }}
