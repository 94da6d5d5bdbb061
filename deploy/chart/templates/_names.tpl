{{- define "sequitur.name" -}}
  {{- $name := .Values.name | default .Release.Name -}}
  {{- /* Kubernetes appends 11 characters to it in a label, which can have 63. */ -}}
  {{- if not (regexMatch "^[a-z]([a-z0-9-]{0,50}[a-z0-9])?$" $name) -}}
    {{- fail (printf "the name %q must have at most 52 lower-case letters, digits and inner hyphens, and begin with a letter; set the value name" $name) -}}
  {{- end -}}
  {{- $name -}}
{{- end -}}

{{- /* The domain of the pods. It includes the namespace, so that clients in other namespaces can reach each node. */ -}}
{{- define "sequitur.domain" -}}
  {{- include "sequitur.name" . }}-nodes.{{ .Release.Namespace }}.svc
{{- end -}}

{{- define "sequitur.secret" -}}
  {{- .Values.tls.existingSecret | default (printf "%s-certs" (include "sequitur.name" .)) -}}
{{- end -}}

{{- /* The Services of kubernetes.yaml select every pod whose name label is "sequitur", so these pods have another. */ -}}
{{- define "sequitur.labels" -}}
  {{- dict "app.kubernetes.io/name" (printf "%s-node" .Chart.Name) "app.kubernetes.io/instance" .Release.Name | toJson -}}
{{- end -}}

{{- /* The Services and the disruption budget must not select the pods of jobs. */ -}}
{{- define "sequitur.jobLabels" -}}
  {{- dict "app.kubernetes.io/name" (printf "%s-job" .Chart.Name) "app.kubernetes.io/instance" .Release.Name | toJson -}}
{{- end -}}
