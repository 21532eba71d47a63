{{- if .Values.prometheusRule.enabled }}
{{- $rule := include "redis-cluster-exporter.file" (dict "root" . "name" "prometheusrule.json") | fromJson }}
{{- $grafana := .Values.grafanaUrl | default "" | trimSuffix "/" }}
{{- if and $grafana (not (regexMatch `^https?://[-A-Za-z0-9._~:/%\[\]]+$` $grafana)) }}
{{- fail "grafanaUrl: wanted a URL without a login or a query, such as https://grafana.example.com" }}
{{- end }}
{{- $path := (include "redis-cluster-exporter.file" (dict "root" . "name" "chart-routes.json") | fromJson).dashboardPath }}
{{- /* A check that is configured as P1 or P2 must not wait for the interval of a lower default priority. */}}
{{- $urgent := list }}
{{- range $cluster := append ((.Values.config).clusters | default list) ((.Values.config).defaults | default dict) }}
{{- range $code, $settings := $cluster.checks }}
{{- if has (($settings).severity | toString | upper) (list "P1" "P2") }}{{ $urgent = append $urgent $code }}{{ end }}
{{- end }}
{{- end }}
{{- range $group := $rule.spec.groups }}
{{- range $group.rules }}
{{- if has .labels.check $urgent }}{{ $_ := set $group "interval" "15s" }}{{ end }}
{{- /* The routes of an AlertmanagerConfig match only alerts with its namespace. */}}
{{- $_ := set .labels "namespace" $.Release.Namespace }}
{{- if $grafana }}{{ $_ := set .annotations "dashboard_url" (print $grafana $path) }}{{ end }}
{{- end }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "redis-cluster-exporter.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "redis-cluster-exporter.labels" (list . .Values.prometheusRule.labels) | nindent 4 }}
spec:
  {{- toYaml $rule.spec | nindent 2 }}
{{- end }}
