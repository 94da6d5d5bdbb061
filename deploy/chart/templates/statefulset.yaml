{{- include "sequitur.checkValues" . -}}
{{- include "sequitur.checkUpgrade" . -}}
{{- include "sequitur.checkRestore" . -}}
{{- if not (include "sequitur.isRestoring" .) -}}
{{- $labels := include "sequitur.labels" . -}}
{{- $overridden := list -}}
{{- range .Values.extraEnv -}}
  {{- $overridden = append $overridden .name -}}
{{- end -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "sequitur.name" . | quote }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{ $labels }}
  annotations:
    sequitur/values: {{ include "sequitur.recorded" . | quote }}
spec:
  serviceName: {{ include "sequitur.name" . }}-nodes
  replicas: {{ include "sequitur.pods" . }}
  # An ordered start would deadlock: the first pod is not ready until the others run.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{ $labels }}
  template:
    metadata:
      labels: {{ $labels }}
      {{- with .Values.podAnnotations }}
      annotations: {{ toJson . }}
      {{- end }}
    spec:
      {{- include "sequitur.podFields" . | nindent 6 }}
      # Time to hand over unreplicated writes.
      terminationGracePeriodSeconds: 30
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{ $labels }}
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{ $labels }}
      affinity:
        {{- range $kind, $rules := .Values.affinity }}
        {{ $kind }}: {{ toJson $rules }}
        {{- end }}
        {{- if not (hasKey (.Values.affinity | default dict) "podAntiAffinity") }}
        # The scheduler ignores both constraints on hosts without a zone label.
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{ $labels }}
        {{- end }}
      containers:
        - name: kvnode
          {{- include "sequitur.containerFields" . | nindent 10 }}
          env:
            {{- range include "sequitur.environment" . | fromYamlArray }}
            {{- if not (has .name $overridden) }}
            - {{ toJson . }}
            {{- end }}
            {{- end }}
            {{- range .Values.extraEnv }}
            - {{ toJson . }}
            {{- end }}
          ports:
            - {name: http, containerPort: 8085}
          # /healthz already responds while the node loads its data, which can take a while.
          livenessProbe:
            httpGet: {path: /healthz, port: http}
            periodSeconds: 10
            timeoutSeconds: 3
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 2
            timeoutSeconds: 3
            failureThreshold: 2
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            - {name: data, mountPath: /data}
      {{- if .Values.tls.enabled }}
            - {name: certs, mountPath: /doors, readOnly: true}
      volumes:
        - name: certs
          secret:
            secretName: {{ include "sequitur.secret" . | quote }}
            defaultMode: 0440
            # A missing file would turn its protection off, so a pod needs all of these. It never gets the CA's key.
            items:
              {{- range list "ca.crt" "tls.crt" "tls.key" "cluster-secret" "clients" "client-secret" }}
              - {key: {{ . }}, path: {{ . }}}
              {{- end }}
      {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        {{- include "sequitur.claimSpec" . | nindent 8 }}
{{- end }}
