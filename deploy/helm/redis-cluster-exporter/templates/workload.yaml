{{- $sharded := gt (int .Values.shardCount) 1 }}
{{- $paired := gt (int .Values.replicaCount) 1 }}
{{- if and $sharded $paired }}
{{- fail "shardCount and replicaCount are both above 1: install two releases with the same shardCount instead" }}
{{- end }}
{{- $persistence := include "redis-cluster-exporter.persistence" . | fromYaml }}
{{- $workload := include "redis-cluster-exporter.workload" . | fromYaml }}
{{- /* A new pod on another node would wait forever for a volume that the old pod has. */}}
{{- $isExclusive := and (has $persistence.volume (list "claim" "existingClaim")) (not (has "ReadWriteMany" $persistence.accessModes)) }}
apiVersion: apps/v1
kind: {{ $workload.kind }}
metadata:
  name: {{ $workload.name }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "redis-cluster-exporter.labels" (list . dict) | nindent 4 }}
spec:
  replicas: {{ ternary .Values.shardCount .Values.replicaCount $sharded }}
  revisionHistoryLimit: 3
  selector:
    matchLabels:
      {{- include "redis-cluster-exporter.selectorLabels" . | nindent 6 }}
  {{- if eq $workload.kind "StatefulSet" }}
  {{- /* Immutable, and so the same for shards and for a pair. */}}
  serviceName: {{ include "redis-cluster-exporter.fullname" . }}-shards
  podManagementPolicy: Parallel
  {{- if eq $persistence.volume "claimTemplate" }}
  volumeClaimTemplates:
    - metadata:
        name: state
      spec:
        {{- include "redis-cluster-exporter.claim" $persistence | nindent 8 }}
  {{- end }}
  {{- else }}
  strategy:
    rollingUpdate:
      # One exporter: the new one is ready before the old one ends. Several: the others go on monitoring, and each needs a
      # node of its own.
      maxSurge: {{ ternary 0 1 (or $paired $isExclusive) }}
      maxUnavailable: {{ ternary 1 0 (or $paired $isExclusive) }}
  {{- end }}
  template:
    {{- include "redis-cluster-exporter.pod" . | nindent 4 }}
