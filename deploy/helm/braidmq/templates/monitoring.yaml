{{- $name := include "braidmq.name" . }}
{{- $labels := merge (include "braidmq.labels" . | fromYaml) .Values.monitoring.labels | toYaml }}
{{- if .Values.monitoring.serviceMonitor }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  labels:
    {{- $labels | nindent 4 }}
spec:
  selector:
    matchLabels:
      {{- include "braidmq.selector" . | nindent 6 }}
      braidmq/service: nodes
  endpoints:
    - port: http
      path: /metrics
---
{{- end }}
{{- if .Values.monitoring.rules }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  labels:
    {{- $labels | nindent 4 }}
spec:
  {{- $nodes := printf "namespace=%q,service=%q" .Release.Namespace (printf "%s-nodes" $name) }}
  {{- .Files.Get "files/alerts.yaml" | replace `job="braidmq"` $nodes | trim | nindent 2 }}
---
{{- end }}
{{- if .Values.monitoring.dashboard }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-dashboard
  labels:
    {{- $labels | nindent 4 }}
    grafana_dashboard: "1"
data:
  braidmq.json: |
    {{- .Files.Get "files/dashboard.json" | nindent 4 }}
{{- end }}
