{{- if and .Values.backup.claim (not (include "sequitur.isRestoring" .)) -}}
{{- $name := include "sequitur.name" . -}}
apiVersion: batch/v1
kind: CronJob
metadata:
  # The name of a CronJob can have 52 characters.
  name: {{ trunc 45 $name }}-backup
  namespace: {{ quote .Release.Namespace }}
  labels: {{ include "sequitur.jobLabels" . }}
spec:
  schedule: {{ quote .Values.backup.schedule }}
  timeZone: Etc/UTC
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # A job that hangs would block all later ones.
      activeDeadlineSeconds: 21600
      template:
        metadata:
          labels: {{ include "sequitur.jobLabels" . }}
        spec:
          {{- include "sequitur.jobPodFields" . | nindent 10 }}
          containers:
            - name: kvnode
              {{- include "sequitur.containerFields" . | nindent 14 }}
              args:
                - backup
                - --keep={{ int .Values.backup.keep }}
                {{- if .Values.tls.enabled }}
                - --tls-ca=/doors/ca.crt
                - --client-secret-file=/doors/backup-secret
                {{- end }}
                - {{ $name }}.{{ .Release.Namespace }}.svc:8085
                - /backups
              resources:
                requests: {cpu: 100m, memory: 64Mi}
                limits: {memory: 512Mi}
              volumeMounts:
                - {name: backups, mountPath: /backups}
                {{- if .Values.tls.enabled }}
                - {name: certs, mountPath: /doors, readOnly: true}
                {{- end }}
          volumes:
            - name: backups
              persistentVolumeClaim: {claimName: {{ quote .Values.backup.claim }}}
            {{- if .Values.tls.enabled }}
            - name: certs
              secret:
                secretName: {{ include "sequitur.secret" . | quote }}
                defaultMode: 0440
                items:
                  - {key: ca.crt, path: ca.crt}
                  - {key: backup-secret, path: backup-secret}
            {{- end }}
{{- end }}
