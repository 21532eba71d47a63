{{- if .Values.scrapeConfig.enabled }}
{{- if gt (int .Values.replicaCount) 1 }}
{{- fail "scrapeConfig cannot tell exporters of the same clusters apart: with replicaCount above 1, use serviceMonitor" }}
{{- end }}
{{- $name := include "redis-cluster-exporter.fullname" . }}
{{- $hosts := list (printf "%s.%s.svc:%v" $name .Release.Namespace .Values.service.port) }}
{{- if gt (int .Values.shardCount) 1 }}
{{- $hosts = list }}
{{- range until (int .Values.shardCount) }}
{{- $hosts = append $hosts (printf "%s-%d.%s-shards.%s.svc:19121" (include "redis-cluster-exporter.workload" $ | fromYaml).name . $name $.Release.Namespace) }}
{{- end }}
{{- end }}
{{- $access := dict }}
{{- with .Values.scrapeConfig.tlsConfig }}{{ $_ := set $access "tlsConfig" . }}{{ end }}
{{- with .Values.scrapeConfig.basicAuth }}{{ $_ := set $access "basicAuth" . }}{{ end }}
{{- range $job := include "redis-cluster-exporter.jobs" (list . .Values.scrapeConfig.interval) | fromYamlArray }}
---
# Each exporter lists the clusters that it monitors, each a target of its own.
apiVersion: monitoring.coreos.com/v1alpha1
kind: ScrapeConfig
metadata:
  name: {{ $name }}{{ $job.suffix }}
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- include "redis-cluster-exporter.labels" (list $ $.Values.scrapeConfig.labels) | nindent 4 }}
spec:
  jobName: redis-cluster
  scrapeInterval: {{ $job.interval }}
  {{- with $job.series }}
  params:
    series: [{{ . }}]
  {{- end }}
  {{- if $.Values.web.tls }}
  scheme: HTTPS
  {{- end }}
  {{- with $access }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
  httpSDConfigs:
    {{- range $hosts }}
    - url: {{ ternary "https" "http" $.Values.web.tls }}://{{ . }}/api/v1/sd
      refreshInterval: 30s
      {{- with $access }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
    {{- end }}
  {{- if or $.Values.exporterUrl $job.relabelings }}
  relabelings:
    {{- if $.Values.exporterUrl }}
    {{- include "redis-cluster-exporter.exporterUrlRelabeling" (list $ "__address__") | nindent 4 }}
    {{- end }}
    {{- with $job.relabelings }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  {{- end }}
  metricRelabelings:
    {{- with $job.metricRelabelings }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
    # The target has the name of the cluster too; Prometheus keeps the scraped one under this name.
    - { action: labeldrop, regex: exported_redis_cluster }
{{- end }}
{{- end }}
