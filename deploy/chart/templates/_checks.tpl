{{- /* Rejects the combinations of values for which the schema could give no clear message. */ -}}
{{- define "sequitur.checkValues" -}}
  {{- $tls := .Values.tls -}}
  {{- $customized := or $tls.extraNames $tls.extraIPs $tls.clients -}}
  {{- if and (not $tls.enabled) (or $tls.existingSecret $customized) -}}
    {{- fail "the values under tls have no effect, and the cluster would be open; set tls.enabled=true" -}}
  {{- end -}}
  {{- if and $tls.existingSecret $customized -}}
    {{- fail "tls.extraNames, tls.extraIPs and tls.clients do not apply to tls.existingSecret; change the files in that Secret" -}}
  {{- end -}}
  {{- if and .Values.prometheus.rules (not .Values.prometheus.podMonitor) -}}
    {{- fail "prometheus.rules apply to the job of the chart's PodMonitor; set prometheus.podMonitor=true" -}}
  {{- end -}}
  {{- $backup := .Values.backup -}}
  {{- if and (not $backup.claim) (or (ne $backup.schedule "0 3 * * *") (ne (int $backup.keep) 7)) -}}
    {{- fail "the values under backup have no effect, and no backup would be taken; set backup.claim" -}}
  {{- end -}}
  {{- $sources := dict "SOCKET_ADDRESS" "name" "VIEW" "initial" "SHARD_COUNT" "initial.shards" "SHARD_REPLICAS" "initial.replicas"
    "EXPECT_CLUSTER" "clusterID" "CERTS_DIR" "tls" "DATA_DIR" "storage" -}}
  {{- range .Values.extraEnv -}}
    {{- if hasKey $sources .name -}}
      {{- fail (printf "extraEnv must not set %s; use the value %s" .name (get $sources .name)) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}

{{- /* The values that the StatefulSet records in an annotation, so that the next upgrade can compare them. */ -}}
{{- define "sequitur.recorded" -}}
name: {{ include "sequitur.name" . | quote }}
pods: {{ .Values.pods | int }}
initial.shards: {{ .Values.initial.shards }}
initial.replicas: {{ .Values.initial.replicas }}
storage.size: {{ .Values.storage.size }}
storage.className: {{ .Values.storage.className | default "" | quote }}
tls.enabled: {{ .Values.tls.enabled }}
secret: {{ include "sequitur.secret" . | quote }}
{{- end -}}

{{- /* The recorded values of the release's StatefulSet, and its "currentPods". Empty if Helm sees no such StatefulSet. */ -}}
{{- define "sequitur.installed" -}}
  {{- $labels := include "sequitur.labels" . | fromJson -}}
  {{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items -}}
    {{- if deepEqual .spec.selector.matchLabels $labels -}}
      {{- set (get .metadata.annotations "sequitur/values" | fromYaml) "currentPods" .spec.replicas | toYaml -}}
    {{- end -}}
  {{- end -}}
{{- end -}}

{{- /* Rejects the changes that would have no effect on a running cluster, or would break it. */ -}}
{{- define "sequitur.checkUpgrade" -}}
  {{- $old := include "sequitur.installed" . | fromYaml -}}
  {{- $new := include "sequitur.recorded" . | fromYaml -}}
  {{- $remedies := dict
    "name" "install another release"
    "initial.shards" "run \"kvnode shard reshard\""
    "initial.replicas" "run \"kvnode shard replicas\""
    "storage.size" "resize the PersistentVolumeClaims"
    "storage.className" "restore a backup into another release"
    "tls.enabled" "see \"Secure the cluster\" in docs/store/kubernetes.md" -}}
  {{- range .Values.extraEnv -}}
    {{- if eq (print .name "=" .value) (ternary "TLS_OPTIONAL=true" "SECURITY_DOWNGRADE=allow" $.Values.tls.enabled) -}}
      {{- $remedies = omit $remedies "tls.enabled" -}}
    {{- end -}}
  {{- end -}}
  {{- range $key, $remedy := $remedies -}}
    {{- if and (hasKey $old $key) (ne (get $old $key) (get $new $key)) -}}
      {{- fail (printf "%s cannot change from %s to %s; keep the value, and %s"
        $key (get $old $key | toJson) (get $new $key | toJson) $remedy) -}}
    {{- end -}}
  {{- end -}}
  {{- if and .Values.tls.enabled (get $old "tls.enabled") (ne $old.secret $new.secret) -}}
    {{- $before := lookup "v1" "Secret" .Release.Namespace $old.secret | dig "data" "cluster-secret" "" -}}
    {{- $after := lookup "v1" "Secret" .Release.Namespace $new.secret | dig "data" "cluster-secret" "" -}}
    {{- if and $before (ne $before $after) -}}
      {{- fail (printf "restarted pods could not reach the others; copy cluster-secret from the Secret %s to %s" $old.secret $new.secret) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}

{{- /* The number of pods. Helm cannot see which pods are members, so it never lowers the number. */ -}}
{{- define "sequitur.pods" -}}
  {{- $name := include "sequitur.name" . -}}
  {{- $old := include "sequitur.installed" . | fromYaml -}}
  {{- $pods := int .Values.pods -}}
  {{- if $old -}}
    {{- $current := int $old.currentPods -}}
    {{- $pods = $pods | default $current -}}
    {{- if and (ne $pods $current) (eq $pods (int $old.pods)) -}}
      {{- fail (printf "pods is still %d, but %s has been scaled to %d; set pods=%d" $pods $name $current $current) -}}
    {{- else if lt $pods $current -}}
      {{- fail (printf "pods is %d, but %s has %d; first run \"kvnode member remove\" for %s-%d and above, and then \"kubectl scale\""
        $pods $name $current $name $pods) -}}
    {{- end -}}
  {{- else -}}
    {{- $initial := mul .Values.initial.shards .Values.initial.replicas -}}
    {{- $claim := printf "data-%s-%d" $name $initial -}}
    {{- if and (not $pods) (lookup "v1" "PersistentVolumeClaim" .Release.Namespace $claim) -}}
      {{- fail (printf "the volume %s is left from a cluster of more than %d pods; set pods to its last size" $claim $initial) -}}
    {{- end -}}
    {{- $pods = $pods | default $initial -}}
    {{- if and (lt $pods $initial) (not .Values.clusterID) -}}
      {{- fail (printf "pods is %d, but initial.shards times initial.replicas is %d; raise pods, or set clusterID if the cluster has shrunk"
        $pods $initial) -}}
    {{- end -}}
  {{- end -}}
  {{- $pods -}}
{{- end -}}
