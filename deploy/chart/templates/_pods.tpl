{{- /* The fields that the pods of the nodes and of the jobs share. */ -}}
{{- define "sequitur.podFields" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- range $field, $value := pick .Values "imagePullSecrets" "nodeSelector" "tolerations" }}
{{- if $value }}
{{ $field }}: {{ toJson $value }}
{{- end }}
{{- end }}
{{- end -}}

{{- define "sequitur.containerFields" -}}
image: {{ quote .Values.image }}
imagePullPolicy: {{ .Values.imagePullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end -}}

{{- /* A job runs only where a node may run, since a volume can be tied to the host or zone of its first pod. */ -}}
{{- define "sequitur.jobPodFields" -}}
{{ include "sequitur.podFields" . }}
affinity: {{ pick (.Values.affinity | default dict) "nodeAffinity" | toJson }}
restartPolicy: Never
{{- end -}}

{{- define "sequitur.claimSpec" -}}
accessModes: [ReadWriteOnce]
{{- with .Values.storage.className }}
storageClassName: {{ quote . }}
{{- end }}
resources:
  requests: {storage: {{ .Values.storage.size }}}
{{- end -}}
