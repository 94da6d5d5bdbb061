# Peer discovery. The cluster bootstraps only when all initial members have reached
# each other, so their names must resolve before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "sequitur.name" . }}-nodes
  namespace: {{ quote .Release.Namespace }}
  labels: {{ include "sequitur.labels" . }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ include "sequitur.labels" . }}
  ports:
    - {name: http, port: 8085, targetPort: http}
---
# For clients: any node that is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "sequitur.name" . | quote }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{ include "sequitur.labels" . }}
spec:
  selector: {{ include "sequitur.labels" . }}
  ports:
    - {name: http, port: 8085, targetPort: http}
