{{- /* The values below `persistence` as YAML, and in `volume` what holds the state: emptyDir, existingClaim, claim (one that the
chart creates), claimTemplate (one for each pod), or nothing. The defaults are repeated here because `helm upgrade --reuse-values`
does not read those of values.yaml. */}}
{{- define "redis-cluster-exporter.persistence" -}}
{{- $values := merge (deepCopy (.Values.persistence | default dict)) (dict "size" "1Gi" "accessModes" (list "ReadWriteOnce")) }}
{{- $sharded := gt (int .Values.shardCount) 1 }}
{{- $paired := gt (int .Values.replicaCount) 1 }}
{{- $volume := "claim" }}
{{- if not $values.enabled }}
{{- $volume = "" }}
{{- else if and $values.emptyDir $values.existingClaim }}
{{- fail "persistence.emptyDir and persistence.existingClaim are both set: choose one" }}
{{- else if $values.emptyDir }}
{{- $volume = "emptyDir" }}
{{- else if and $values.existingClaim $paired }}
{{- fail "persistence.existingClaim with replicaCount above 1: each of these exporters needs a volume of its own, so leave it out" }}
{{- else if and $values.existingClaim $sharded (not (has "ReadWriteMany" $values.accessModes)) }}
{{- fail "persistence.existingClaim with shardCount above 1: all pods mount it, so it needs ReadWriteMany, also in persistence.accessModes" }}
{{- else if $values.existingClaim }}
{{- $volume = "existingClaim" }}
{{- else if or $sharded $paired }}
{{- $volume = "claimTemplate" }}
{{- end }}
{{- set $values "volume" $volume | toYaml }}
{{- end }}

{{- /* The specification of a claim, from those values. */}}
{{- define "redis-cluster-exporter.claim" -}}
accessModes:
  {{- toYaml .accessModes | nindent 2 }}
{{- with .storageClass }}
storageClassName: {{ quote . }}
{{- end }}
resources:
  requests:
    storage: {{ .size }}
{{- end }}

{{- /* Kind and name of the workload, as YAML. The claim templates of a StatefulSet cannot be added or removed, so one that has
them has another name, and an upgrade replaces the one with the other. */}}
{{- define "redis-cluster-exporter.workload" -}}
{{- $hasClaims := eq (include "redis-cluster-exporter.persistence" . | fromYaml).volume "claimTemplate" -}}
kind: {{ ternary "StatefulSet" "Deployment" (or $hasClaims (gt (int .Values.shardCount) 1)) }}
name: {{ printf "%s%s" (include "redis-cluster-exporter.fullname" .) (ternary "-state" "" $hasClaims) | quote }}
{{- end }}
