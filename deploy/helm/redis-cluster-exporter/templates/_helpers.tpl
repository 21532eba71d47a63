{{- define "redis-cluster-exporter.name" -}}
{{- default .Chart.Name .Values.nameOverride | trunc 63 | trimSuffix "-" }}
{{- end }}

{{- define "redis-cluster-exporter.fullname" -}}
{{- $name := default .Chart.Name .Values.nameOverride }}
{{- $release := ternary .Release.Name (printf "%s-%s" .Release.Name $name) (contains $name .Release.Name) }}
{{- /* 63 characters, less those of the longest suffix: -dashboard-cluster. */}}
{{- default $release .Values.fullnameOverride | trunc 45 | trimSuffix "-" }}
{{- end }}

{{- define "redis-cluster-exporter.selectorLabels" -}}
app.kubernetes.io/name: {{ include "redis-cluster-exporter.name" . }}
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- /* All labels of an object, from a list: the root and the labels of this object alone. These replace equal ones of
commonLabels; nothing replaces those of the chart, by which pods and Services are selected. */}}
{{- define "redis-cluster-exporter.labels" -}}
{{- $root := first . }}
{{- $labels := include "redis-cluster-exporter.selectorLabels" $root | fromYaml }}
{{- $_ := set $labels "app.kubernetes.io/version" $root.Chart.AppVersion }}
{{- $_ := set $labels "app.kubernetes.io/managed-by" $root.Release.Service }}
{{- $_ := set $labels "helm.sh/chart" (printf "%s-%s" $root.Chart.Name $root.Chart.Version | replace "+" "_") }}
{{- $release := dict }}
{{- with $root.Values.releaseLabel }}{{ $_ := set $release "release" . }}{{ end }}
{{- merge $labels (last . | default dict) $release ($root.Values.commonLabels | default dict) | toYaml }}
{{- end }}

{{- define "redis-cluster-exporter.serviceAccountName" -}}
{{- default (ternary (include "redis-cluster-exporter.fullname" .) "default" .Values.serviceAccount.create) .Values.serviceAccount.name }}
{{- end }}

{{- define "redis-cluster-exporter.configMapName" -}}
{{- default (include "redis-cluster-exporter.fullname" .) .Values.existingConfigMap }}
{{- end }}

{{- /* A file that the chart shares with the repository. Some tools fetch a repository without its symbolic links. */}}
{{- define "redis-cluster-exporter.file" -}}
{{- $text := .root.Files.Get (printf "files/%s" .name) }}
{{- if lt (len $text) 200 }}
{{- fail (printf "files/%s is missing: install the packaged chart, or a checkout with symbolic links" .name) }}
{{- end }}
{{- $text }}
{{- end }}

{{- /* The ports that the exporter connects to, as a YAML list: those of the seeds and of the targets of address_map. */}}
{{- define "redis-cluster-exporter.redisPorts" -}}
{{- $ports := .Values.networkPolicy.redisPorts }}
{{- if not $ports }}
{{- $addresses := list }}
{{- $clusters := .Values.config.clusters | default list }}
{{- range $cluster := append $clusters (.Values.config.defaults | default dict) }}
{{- $seeds := $cluster.seeds | default list }}
{{- if kindIs "string" $seeds }}{{ $seeds = splitList "," $seeds }}{{ end }}
{{- $addresses = concat $addresses $seeds (values ($cluster.address_map | default dict)) }}
{{- end }}
{{- range $addresses }}
{{- /* What may follow the port: a database in a URL; the bus port and a host name, as CLUSTER NODES writes them. */}}
{{- $address := regexReplaceAll "(/[0-9]*|@[0-9]+(,[^@]*)?)$" (trim . | trimAll "\"'") "" }}
{{- if not (regexMatch "^(?i:unix:|/)" $address) }}
{{- $ports = append $ports (regexFind ":[0-9]+$" $address | trimPrefix ":" | default "6379" | int) }}
{{- end }}
{{- end }}
{{- end }}
{{- $ports | uniq | toYaml }}
{{- end }}

{{- /* The relabeling that sets the label exporter_url, from a list: the root and the label that begins with the name of the pod. */}}
{{- define "redis-cluster-exporter.exporterUrlRelabeling" -}}
{{- $url := (first .).Values.exporterUrl | trimSuffix "/" }}
{{- if not (regexMatch "^https?://[^ ]+$" $url) }}
{{- fail (printf "exporterUrl is %q, wanted a URL such as https://redis.example.com" $url) }}
{{- end -}}
- action: replace
  sourceLabels: [{{ last . }}]
  regex: "([^.:]*).*"
  targetLabel: exporter_url
  replacement: {{ $url | replace "$" "$$" | replace "{pod}" "${1}" | quote }}
{{- end }}

{{- /* The scrape jobs for the value `scrape` as a YAML list, from a list: the root and the interval for the alert rules. The target
of the second job gets another `job`, so that its `up` is a separate series, which no rule takes for an exporter. Its scraped series
get the first value back, so that they have the same labels as with one job. */}}
{{- define "redis-cluster-exporter.jobs" -}}
{{- $scrape := (first .).Values.scrape | default "all" -}}
- interval: {{ last . | default (ternary "5s" "15s" (eq $scrape "split")) | quote }}
  series: {{ ternary "" "rules" (eq $scrape "all") | quote }}
  suffix: ""
  relabelings: []
  metricRelabelings: []
{{- if eq $scrape "split" }}
- interval: 30s
  series: other
  suffix: -other
  relabelings:
    - { action: replace, sourceLabels: [job], regex: "(.+)", targetLabel: job, replacement: "${1}-other" }
  metricRelabelings:
    - { action: replace, sourceLabels: [job], regex: "(.+)-other", targetLabel: job, replacement: "${1}" }
{{- end }}
{{- end }}
