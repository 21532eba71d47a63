apiVersion: v1
kind: Service
metadata:
  name: {{ include "redis-cluster-exporter.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "redis-cluster-exporter.labels" (list . dict) | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- if ne .Values.service.type "ClusterIP" }}
  type: {{ .Values.service.type }}
  {{- end }}
  selector:
    {{- include "redis-cluster-exporter.selectorLabels" . | nindent 4 }}
  ports:
    - name: http
      port: {{ .Values.service.port }}
      targetPort: http
{{- if eq (include "redis-cluster-exporter.workload" . | fromYaml).kind "StatefulSet" }}
---
# A name for each pod, also before it is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "redis-cluster-exporter.fullname" . }}-shards
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "redis-cluster-exporter.labels" (list . (dict "app.kubernetes.io/component" "shards")) | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "redis-cluster-exporter.selectorLabels" . | nindent 4 }}
  ports:
    - name: http
      port: 19121
      targetPort: http
{{- end }}
