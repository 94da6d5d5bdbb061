{{- if .Values.networkPolicy.enabled -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "sequitur.name" . | quote }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{ include "sequitur.labels" . }}
spec:
  podSelector:
    matchLabels: {{ include "sequitur.labels" . }}
  policyTypes: [Ingress]
  ingress:
    - ports:
        - {protocol: TCP, port: 8085}
      from:
        - podSelector:
            matchLabels: {{ include "sequitur.labels" . }}
        {{- if .Values.backup.claim }}
        - podSelector:
            matchLabels: {{ include "sequitur.jobLabels" . }}
        {{- end }}
        {{- range .Values.networkPolicy.from }}
        - {{ toJson . }}
        {{- end }}
{{- end }}
