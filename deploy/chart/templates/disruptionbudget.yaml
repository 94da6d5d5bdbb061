# A drain evicts one pod at a time, and waits until it is ready again.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "sequitur.name" . | quote }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{ include "sequitur.labels" . }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ include "sequitur.labels" . }}
