{{- /* A secret's SHA-256 in unpadded base64url. Helm computes it only in hex, of which three digits make two characters. */ -}}
{{- define "sequitur.hash" -}}
  {{- $alphabet := splitList "" "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_" -}}
  {{- $hash := "" -}}
  {{- range regexFindAll "..." (print (sha256sum .) "00") -1 -}}
    {{- $bits := int (print "0x" .) -}}
    {{- $hash = print $hash (index $alphabet (div $bits 64)) (index $alphabet (mod $bits 64)) -}}
  {{- end -}}
  {{- trunc 43 $hash -}}
{{- end -}}

{{- $tls := .Values.tls -}}
{{- if and $tls.enabled (not $tls.existingSecret) -}}
{{- $name := include "sequitur.name" . -}}
{{- $namespace := .Release.Namespace -}}
{{- $old := lookup "v1" "Secret" $namespace (include "sequitur.secret" .) -}}
{{- $data := $old.data | default dict -}}

{{- if not $old -}}
  {{- if get (include "sequitur.installed" . | fromYaml) "tls.enabled" -}}
    {{- fail (printf "the Secret %s-certs is missing, and a new one would lock out all clients; restore it, or set tls.existingSecret to a copy" $name) -}}
  {{- end -}}
  {{- $ca := genCA "Authority of a Sequitur store" 7300 -}}
  {{- $data = dict "ca.crt" (b64enc $ca.Cert) "ca.key" (b64enc $ca.Key) -}}
  {{- range list "cluster-secret" "client-secret" "prometheus-secret" "backup-secret" -}}
    {{- $_ := set $data . (randAlphaNum 43 | b64enc) -}}
  {{- end -}}
{{- end -}}

{{- range list "ca.crt" "ca.key" "cluster-secret" "client-secret" "prometheus-secret" "backup-secret" -}}
  {{- if not (get $data . | b64dec | trim) -}}
    {{- fail (printf "the Secret %s-certs has no %s; restore that key, or set tls.existingSecret" $name .) -}}
  {{- end -}}
{{- end -}}

{{- $names := append $tls.extraNames "localhost" -}}
{{- range list "" (printf ".%s" $namespace) (printf ".%s.svc" $namespace) (printf ".%s.svc.%s" $namespace $tls.clusterDomain) -}}
  {{- $names = concat $names (list (print $name .) (print "*." $name "-nodes" .)) -}}
{{- end -}}
{{- $ips := concat $tls.extraIPs (list "127.0.0.1" "::1") -}}
{{- $hosts := concat $names $ips | join " " -}}
{{- $issued := dig "metadata" "annotations" "sequitur/issued" "" $old -}}
{{- $yearAgo := now | dateModify "-8760h" | date "2006-01-02" -}}
{{- if or (lt $issued $yearAgo) (ne $hosts (dig "metadata" "annotations" "sequitur/hosts" "" $old)) -}}
  {{- $ca := buildCustomCert (get $data "ca.crt") (get $data "ca.key") -}}
  {{- $certificate := genSignedCert "Node of a Sequitur store" $ips $names 824 $ca -}}
  {{- $_ := set $data "tls.crt" (b64enc $certificate.Cert) -}}
  {{- $_ := set $data "tls.key" (b64enc $certificate.Key) -}}
  {{- $issued = now | date "2006-01-02" -}}
{{- end -}}

{{- $clients := list
  (printf "operator %s read,write,administer,observe" (get $data "client-secret" | b64dec | trim | include "sequitur.hash"))
  (printf "backup %s read" (get $data "backup-secret" | b64dec | trim | include "sequitur.hash"))
  (printf "prometheus %s observe" (get $data "prometheus-secret" | b64dec | trim | include "sequitur.hash")) -}}
{{- $_ := set $data "clients" (concat $clients $tls.clients | join "\n" | printf "%s\n" | b64enc) -}}

{{- /* Only someone who installs into a new namespace needs the permission for the last lookup. */ -}}
{{- $connected := or $old (lookup "v1" "ServiceAccount" $namespace "default") (lookup "v1" "Namespace" "" "default") -}}
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "sequitur.secret" . }}
  namespace: {{ quote $namespace }}
  labels: {{ include "sequitur.labels" . }}
  annotations:
    # The Secret outlives the release, as the volumes do.
    helm.sh/resource-policy: keep
    sequitur/hosts: {{ quote $hosts }}
    sequitur/issued: {{ quote $issued }}
{{- if not $connected }}
# Without access to Kubernetes, each rendering has new secrets. The next one must not replace these.
immutable: true
{{- end }}
data:
  {{- toYaml $data | nindent 2 }}
{{- end }}
