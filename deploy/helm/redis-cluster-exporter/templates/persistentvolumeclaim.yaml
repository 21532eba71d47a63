{{- $persistence := include "redis-cluster-exporter.persistence" . | fromYaml }}
{{- if eq $persistence.volume "claim" }}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ include "redis-cluster-exporter.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "redis-cluster-exporter.labels" (list . dict) | nindent 4 }}
spec:
  {{- include "redis-cluster-exporter.claim" $persistence | nindent 2 }}
{{- end }}
