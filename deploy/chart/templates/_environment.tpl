{{- /* The nodes' settings. None depends on the number of pods, so scaling restarts no pod. */ -}}
{{- define "sequitur.environment" -}}
{{- $view := list -}}
{{- range mul .Values.initial.shards .Values.initial.replicas | int | until -}}
  {{- $view = append $view (printf "%s-%d.%s:8085" (include "sequitur.name" $) . (include "sequitur.domain" $)) -}}
{{- end -}}
- name: POD_NAME
  valueFrom:
    fieldRef: {fieldPath: metadata.name}
- name: SOCKET_ADDRESS
  value: $(POD_NAME).{{ include "sequitur.domain" . }}:8085
# A bootstrap needs all these pods, so added ones cannot form a second cluster.
- name: VIEW
  value: {{ join "," $view }}
- name: SHARD_COUNT
  value: {{ quote .Values.initial.shards }}
- name: SHARD_REPLICAS
  value: {{ quote .Values.initial.replicas }}
{{- with .Values.clusterID }}
- name: EXPECT_CLUSTER
  value: {{ quote . }}
{{- end }}
# Kubernetes 1.35 and later copy this label from the pod's node. Without it, ZONE is empty.
- name: ZONE
  valueFrom:
    fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}
- name: PHYSICAL_HOST
  valueFrom:
    fieldRef: {fieldPath: spec.nodeName}
{{- if .Values.tls.enabled }}
- name: CERTS_DIR
  value: /doors
{{- end }}
{{- $isOpen := not .Values.tls.enabled -}}
{{- range .Values.extraEnv -}}
  {{- /* A cluster stays open while it is being secured. */ -}}
  {{- $isOpen = or $isOpen (and (eq .name "CLUSTER_SECRET") (has "open" (splitList " " (toString .value)))) -}}
{{- end }}
{{- if $isOpen }}
# The chart cannot know the networks of the pods.
- name: OPEN_TO
  value: 0.0.0.0/0,::/0
- name: POD_NAMESPACE
  valueFrom:
    fieldRef: {fieldPath: metadata.namespace}
{{- $name := include "sequitur.name" . }}
{{- $service := print $name ".$(POD_NAMESPACE)" }}
# The names of the clients' Service.
- name: HOST_ALLOWLIST
  value: {{ $name }},{{ $service }},{{ $service }}.svc,{{ $service }}.svc.{{ .Values.tls.clusterDomain }}
{{- end }}
- name: SECURITY_DOWNGRADE
  value: refuse
# A terminating pod still receives requests for a moment.
- name: STOP_AFTER
  value: 3s
- name: STOP_WITHIN
  value: 25s
{{- end -}}
