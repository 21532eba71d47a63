{{- /* An upgrade with --reuse-values has no defaults for values that the earlier version lacked. */}}
{{- $values := merge (deepCopy (.Values.alertmanagerConfig | default dict)) (dict "receivers" (list "slack") "fields" dict) }}
{{- if $values.enabled }}
{{- $file := include "redis-cluster-exporter.file" (dict "root" . "name" "chart-routes.json") | fromJson }}
{{- $name := include "redis-cluster-exporter.fullname" . }}
{{- $known := keys $file.services | sortAlpha | join ", " }}
{{- /* The names of the services by priority; "" has those for the other priorities. */}}
{{- $chosen := dict }}
{{- range $values.receivers }}
{{- $priority := regexFind "^[Pp][123]=" . }}
{{- $service := trimPrefix $priority . }}
{{- if not (hasKey $file.services $service) }}
{{- fail (printf "alertmanagerConfig.receivers has %q, wanted one of %s; for one priority as in P1=pagerduty" . $known) }}
{{- end }}
{{- $priority = trimSuffix "=" $priority | upper }}
{{- $_ := set $chosen $priority (append (get $chosen $priority | default list) $service | uniq) }}
{{- end }}
{{- range $service, $_ := $values.fields }}
{{- if not (hasKey $file.services $service) }}
{{- fail (printf "alertmanagerConfig.fields has %q, wanted one of %s" $service $known) }}
{{- end }}
{{- end }}
{{- $receivers := list (dict "name" $file.route.receiver) }}
{{- /* Only the routes by priority notify somebody. */}}
{{- $empty := list }}
{{- range $route := $file.route.routes }}
{{- if ne (first $route.matchers).name "priority" }}
{{- $empty = append $empty (dict "name" $route.receiver) }}
{{- else }}
{{- $priority := (first $route.matchers).value }}
{{- $receiver := dict "name" $route.receiver }}
{{- range $serviceName := get $chosen $priority | default (get $chosen "") | default list }}
{{- $service := get $file.services $serviceName }}
{{- $fields := deepCopy $service.fields }}
{{- /* The last link leads to the dashboard. */}}
{{- if and $fields.pagerDutyLinkConfigs (not $.Values.grafanaUrl) }}
{{- $_ := set $fields "pagerDutyLinkConfigs" (initial $fields.pagerDutyLinkConfigs) }}
{{- end }}
{{- $own := get $values.fields $serviceName | default dict }}
{{- if and (eq $serviceName "email") (not $own.to) }}
{{- fail "e-mail needs a recipient: set alertmanagerConfig.fields.email.to, and from and smarthost unless Alertmanager has them" }}
{{- end }}
{{- if or (ne $serviceName "email") $own.authUsername }}
{{- $_ := set $fields $service.secretField (dict "name" (default $name $values.existingSecret) "key" $service.secretKey) }}
{{- end }}
{{- range $key, $value := $own }}{{ $_ := set $fields $key $value }}{{ end }}
{{- $_ := set $receiver $service.key (list $fields) }}
{{- end }}
{{- $receivers = append $receivers $receiver }}
{{- end }}
{{- end }}
apiVersion: monitoring.coreos.com/v1alpha1
kind: AlertmanagerConfig
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "redis-cluster-exporter.labels" (list . $values.labels) | nindent 4 }}
spec:
  {{- toYaml (dict "route" $file.route "receivers" (concat $receivers $empty) "inhibitRules" $file.inhibitRules) | nindent 2 }}
{{- end }}
