{{- $name := include "sequitur.name" . -}}
{{- $job := printf "sequitur/%s/%s" .Release.Namespace $name -}}
{{- $labels := merge (include "sequitur.labels" . | fromJson) (.Values.prometheus.labels | default dict) | toJson -}}
{{- if .Values.prometheus.podMonitor -}}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ quote $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{ $labels }}
spec:
  selector:
    matchLabels: {{ include "sequitur.labels" . }}
  podMetricsEndpoints:
    - port: http
      interval: 30s
      relabelings:
        - {targetLabel: job, replacement: {{ quote $job }}}
        # Unlike its IP address, a pod's name survives a restart.
        - {targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name], replacement: "${1}.{{ include "sequitur.domain" . }}:8085"}
      {{- if .Values.tls.enabled }}
      scheme: https
      tlsConfig:
        serverName: {{ $name }}.{{ .Release.Namespace }}.svc
        ca:
          secret: {name: {{ include "sequitur.secret" . | quote }}, key: ca.crt}
      authorization:
        credentials: {name: {{ include "sequitur.secret" . | quote }}, key: prometheus-secret}
      {{- end }}
{{- end }}
{{- if .Values.prometheus.rules }}
{{- $groups := (.Files.Get "prometheus-alerts.yaml" | fromYaml).groups }}
{{- /* Each release has its own rules, so restrict every metric to its job. */}}
{{- $matcher := printf "job=%q" $job }}
{{- range $groups }}
  {{- range .rules }}
    {{- $restricted := regexReplaceAll `\bsequitur_\w+` .expr (printf "${0}{%s}" $matcher) | replace "}{" "," }}
    {{- $_ := set . "expr" (replace `job=~"sequitur.*"` $matcher $restricted) }}
  {{- end }}
{{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ quote $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{ $labels }}
spec:
  groups:
    {{- toYaml $groups | nindent 4 }}
{{- end }}
