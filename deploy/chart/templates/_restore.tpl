{{- /*
A release has either the Job of a restore or the StatefulSet, never both. The nodes have no access to the backup, so
none can import it again.
*/ -}}
{{- define "sequitur.isRestoring" -}}
  {{- $restore := .Values.restore -}}
  {{- if and (or $restore.file $restore.recoverClaims) (not $restore.done) }}true{{ end -}}
{{- end -}}

{{- /* Keeps a backup from reaching an existing cluster, and a new cluster from starting without its backup. */ -}}
{{- define "sequitur.checkRestore" -}}
  {{- $restore := .Values.restore -}}
  {{- $name := include "sequitur.name" . -}}
  {{- $namespace := .Release.Namespace -}}
  {{- $first := printf "data-%s-0" $name -}}
  {{- $installed := include "sequitur.installed" . -}}
  {{- if and $restore.file $restore.recoverClaims -}}
    {{- fail "restore.file and restore.recoverClaims exclude each other; set one of them" -}}
  {{- else if ne (empty $restore.claim) (has $restore.file (list "" "-")) -}}
    {{- fail "set both restore.claim and restore.file, or only restore.file=- for standard input" -}}
  {{- else if include "sequitur.isRestoring" . -}}
    {{- if $installed -}}
      {{- fail (printf "%s has already started; restore into another release, or keep restore.done=true" $name) -}}
    {{- else if .Values.clusterID -}}
      {{- fail "a restored cluster gets a new id; set clusterID once it has formed" -}}
    {{- end -}}
    {{- $claims := $restore.recoverClaims -}}
    {{- range (lookup "v1" "PersistentVolumeClaim" $namespace "").items -}}
      {{- if ne .metadata.name $first -}}
        {{- $claims = append $claims .metadata.name -}}
      {{- end -}}
    {{- end -}}
    {{- range $claims -}}
      {{- if regexMatch (printf "^data-%s-[0-9]+$" $name) . -}}
        {{- fail (printf "the new cluster would start on the old volume %s; keep that volume, and choose another name" .) -}}
      {{- end -}}
    {{- end -}}
  {{- else if and $restore.done (not $installed) (lookup "v1" "ServiceAccount" $namespace "default") -}}
    {{- $job := lookup "batch/v1" "Job" $namespace (print $name "-restore") -}}
    {{- if not (dig "status" "succeeded" 0 $job) -}}
      {{- fail (printf "restore.done is set, but the Job %s-restore has not succeeded; %s" $name
        "read its log, or omit the values under restore to start on the volumes as they are") -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
