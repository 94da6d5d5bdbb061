{{- if include "sequitur.isRestoring" . -}}
{{- $name := include "sequitur.name" . -}}
{{- $restore := .Values.restore -}}
{{- $sources := $restore.recoverClaims | default (compact (list $restore.claim)) -}}
# The StatefulSet will find this claim by its name.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-{{ $name }}-0
  namespace: {{ quote .Release.Namespace }}
  labels: {{ include "sequitur.labels" . }}
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    argocd.argoproj.io/compare-options: IgnoreExtraneous
spec:
  {{- include "sequitur.claimSpec" . | nindent 2 }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-restore
  namespace: {{ quote .Release.Namespace }}
  labels: {{ include "sequitur.jobLabels" . }}
spec:
  backoffLimit: 0
  template:
    metadata:
      labels: {{ include "sequitur.jobLabels" . }}
    spec:
      {{- include "sequitur.jobPodFields" . | nindent 6 }}
      containers:
        - name: kvnode
          {{- include "sequitur.containerFields" . | nindent 10 }}
          args:
            {{- if $restore.recoverClaims }}
            - recover
            {{- range $sources }}
            - {{ print "/from/" . | quote }}
            {{- end }}
            {{- else }}
            - restore
            - {{ eq $restore.file "-" | ternary "-" (print "/from/" $restore.claim "/" $restore.file) | quote }}
            {{- end }}
            {{- range $restore.extraArgs }}
            - {{ quote . }}
            {{- end }}
          {{- if eq $restore.file "-" }}
          stdin: true
          stdinOnce: true
          {{- end }}
          # The Job fails if the first pod could not load the keys.
          env:
            - name: MAX_MEMORY
              valueFrom:
                resourceFieldRef: {resource: limits.memory}
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            - {name: data, mountPath: /data}
            {{- range $i, $claim := $sources }}
            - {name: source-{{ $i }}, mountPath: {{ print "/from/" $claim | quote }}, readOnly: true}
            {{- end }}
      volumes:
        - name: data
          persistentVolumeClaim: {claimName: data-{{ $name }}-0}
        {{- range $i, $claim := $sources }}
        - name: source-{{ $i }}
          persistentVolumeClaim: {claimName: {{ quote $claim }}}
        {{- end }}
{{- end }}
