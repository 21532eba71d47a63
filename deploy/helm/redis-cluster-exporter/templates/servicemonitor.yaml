{{- if .Values.serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "redis-cluster-exporter.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "redis-cluster-exporter.labels" (list . .Values.serviceMonitor.labels) | nindent 4 }}
spec:
  endpoints:
    {{- range $job := include "redis-cluster-exporter.jobs" (list . .Values.serviceMonitor.interval) | fromYamlArray }}
    - port: http
      interval: {{ $job.interval }}
      {{- with $job.series }}
      params:
        series: [{{ . }}]
      {{- end }}
      {{- if $.Values.web.tls }}
      scheme: https
      {{- end }}
      {{- with $.Values.serviceMonitor.tlsConfig }}
      tlsConfig:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with $.Values.serviceMonitor.basicAuth }}
      basicAuth:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- if or $.Values.exporterUrl $.Values.serviceMonitor.relabelings $job.relabelings }}
      relabelings:
        {{- if $.Values.exporterUrl }}
        {{- include "redis-cluster-exporter.exporterUrlRelabeling" (list $ "__meta_kubernetes_pod_name") | nindent 8 }}
        {{- end }}
        {{- with concat ($.Values.serviceMonitor.relabelings | default list) $job.relabelings }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- end }}
      {{- with concat $job.metricRelabelings ($.Values.serviceMonitor.metricRelabelings | default list) }}
      metricRelabelings:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- end }}
  selector:
    matchLabels:
      {{- include "redis-cluster-exporter.selectorLabels" . | nindent 6 }}
    {{- if gt (int .Values.shardCount) 1 }}
    # The other Service of the same pods.
    matchExpressions:
      - { key: app.kubernetes.io/component, operator: NotIn, values: [shards] }
    {{- end }}
{{- end }}
