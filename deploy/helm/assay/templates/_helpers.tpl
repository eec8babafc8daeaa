{{- define "assay.labels" -}}
app.kubernetes.io/name: assay
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- /* The ports for clients, as a JSON list of {name, port}. */}}
{{- define "assay.ports" }}
  {{- $ports := list (dict "name" "grpc" "port" 7070) (dict "name" "https" "port" 7071) }}
  {{- with dig "plc" "modbus" "listen" "" .Values.config }}
    {{- $ports = append $ports (dict "name" "modbus" "port" (splitList ":" . | last | atoi)) }}
  {{- end }}
  {{- range dig "plc" "text" "stations" list .Values.config }}
    {{- $port := splitList ":" .listen | last }}
    {{- $ports = append $ports (dict "name" (print "text-" $port) "port" (atoi $port)) }}
  {{- end }}
  {{- toJson $ports }}
{{- end }}

{{- /* The configuration file of a pod. The argument is (list $ ordinal). */}}
{{- define "assay.config" }}
  {{- $top := index . 0 }}
  {{- $values := $top.Values }}
  {{- $name := $top.Release.Name }}
  {{- $pod := printf "%s-%d" $name (index . 1) }}
  {{- $public := printf "%s.%s.svc" $pod $top.Release.Namespace }}
  {{- if $values.service.podAddresses }}
    {{- $public = index $values.service.podAddresses (index . 1) }}
  {{- end }}
  {{- $own := dict
      "node" (dict "name" $pod "data_dir" "/var/lib/assay")
      "listen" (dict "grpc" "0.0.0.0:7070" "http" "0.0.0.0:7071" "cluster" "" "public_host" $public)
      "access" (dict "admin_key_file" "/run/secrets/assay/admin.key")
      "tls" (dict "ca_key_file" "/run/secrets/assay/ca.key")
      "recipes" (dict "dir" "/etc/assay/recipes")
      "record" (dict "url" "" "password_file" "")
      "cluster" (dict "join" list "key_file" "" "advertise" "") }}
  {{- with $values.database }}
    {{- if .url }}
      {{- $_ := set $own.record "url" (include "assay.databaseURL" .) }}
      {{- $_ = set $own.record "password_file" (.passwordSecret.name | empty | ternary "" "/run/secrets/assay/database.password") }}
      {{- $_ = set $own.listen "cluster" "0.0.0.0:7072" }}
      {{- $_ = set $own.cluster "join" (list (printf "%s-nodes.%s.svc:7072" $name $top.Release.Namespace)) }}
      {{- $_ = set $own.cluster "key_file" "/run/secrets/assay/gossip.key" }}
    {{- end }}
  {{- end }}
  {{- $config := deepCopy $values.config }}
  {{- range $section, $keys := $own }}
    {{- $given := get $config $section | default dict }}
    {{- range $key, $value := $keys }}
      {{- if hasKey $given $key }}
        {{- fail (printf "config.%s.%s is set by the chart: remove it. See the values database, service and recipes." $section $key) }}
      {{- end }}
      {{- if $value }}
        {{- $_ := set $config $section (set $given $key $value) }}
      {{- end }}
    {{- end }}
  {{- end }}
  {{- $hosts := append ($config.listen.hosts | default list) $values.service.address }}
  {{- range list $name $pod }}
    {{- $domain := printf "%s.%s" . $top.Release.Namespace }}
    {{- $hosts = concat $hosts (list . $domain (print $domain ".svc") (print $domain ".svc.cluster.local")) }}
  {{- end }}
  {{- $_ := set $config.listen "hosts" (compact $hosts) }}
  {{- toYaml $config }}
{{- end }}

{{- /* record.url. The argument is .Values.database. */}}
{{- define "assay.databaseURL" }}
  {{- $options := list }}
  {{- if not (contains "sslmode=" .url) }}
    {{- $options = append $options "sslmode=verify-full" }}
  {{- end }}
  {{- if .caSecret.name }}
    {{- $options = append $options "sslrootcert=/run/secrets/assay/database-ca.crt" }}
  {{- end }}
  {{- prepend (join "&" $options | list | compact) .url | join (contains "?" .url | ternary "&" "?") }}
{{- end }}

{{- /*
Changes when the pods must restart. The plant's settings and the recipes are left out, because a running node submits
them to the database. So is the number of replicas.
*/}}
{{- define "assay.restartChecksum" }}
  {{- $config := include "assay.config" (list . 0) | fromYaml }}
  {{- $config = omit $config "parts" "arming" "alarms" "delivery" "stats" "retention" "sso" }}
  {{- list $config .Values.service.podAddresses | toJson | sha256sum }}
{{- end }}

{{- /* The spec of the volume claims, as JSON. Kubernetes refuses to change it in a StatefulSet, so an upgrade keeps it. */}}
{{- define "assay.claim" }}
  {{- $size := .Values.storage.size }}
  {{- $class := .Values.storage.className }}
  {{- with lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
    {{- $installed := (first .spec.volumeClaimTemplates).spec }}
    {{- $size = $installed.resources.requests.storage }}
    {{- $class = $installed.storageClassName }}
  {{- end }}
  {{- $claim := dict "accessModes" (list "ReadWriteOnce") "resources" (dict "requests" (dict "storage" $size)) }}
  {{- if $class }}
    {{- $_ := set $claim "storageClassName" $class }}
  {{- end }}
  {{- toJson $claim }}
{{- end }}

{{- /* A Service for clients. The argument is a dict of top, name, address, and pod for one that leads to one pod. */}}
{{- define "assay.service" -}}
{{- $annotations := toJson .top.Values.service.annotations -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ .name | quote }}
  labels: {{- include "assay.labels" .top | nindent 4 }}
  {{- if .address }}
  annotations: {{ replace "{address}" .address $annotations }}
  {{- end }}
spec:
  {{- if .address }}
  type: LoadBalancer
  # Keeps the caller's address, which plc.allow and the limits on logins need.
  externalTrafficPolicy: Local
  {{- if and (regexMatch "^[0-9.]+$|:" .address) (not (contains "{address}" $annotations)) }}
  loadBalancerIP: {{ .address | quote }}
  {{- end }}
  {{- else }}
  type: ClusterIP
  {{- end }}
  selector: {{- include "assay.labels" .top | nindent 4 }}
  {{- with .pod }}
    statefulset.kubernetes.io/pod-name: {{ quote . }}
  # Cameras choose among the nodes themselves. A node that cannot judge still records their frames.
  publishNotReadyAddresses: true
  {{- end }}
  ports:
    {{- range include "assay.ports" .top | fromJsonArray }}
    - {name: {{ .name }}, port: {{ .port }}, targetPort: {{ .port }}}
    {{- end }}
{{- end }}

{{- /* Refuses values that cannot work. */}}
{{- define "assay.validate" }}
  {{- $replicas := int .Values.replicas }}
  {{- $addresses := .Values.service.podAddresses }}
  {{- if and (gt $replicas 1) (not .Values.database.url) }}
    {{- fail "Several replicas need one database: each would keep its own results, and could pass a part that failed at another. Set database.url to a PostgreSQL, or replicas to 1." }}
  {{- end }}
  {{- if regexMatch "://[^/@]*:[^/]*@|[?&]password=" .Values.database.url }}
    {{- fail "database.url contains a password, which would be stored in a ConfigMap. Put it into a Secret, and name that in database.passwordSecret." }}
  {{- end }}
  {{- if and $addresses (lt (len $addresses) $replicas) }}
    {{- fail (printf "service.podAddresses has %d addresses for %d replicas, so cameras could not reach every pod. Give each pod one." (len $addresses) $replicas) }}
  {{- end }}
  {{- if has .Values.service.address $addresses }}
    {{- fail "service.address is also in service.podAddresses, and two Services cannot share it. Give it another address, or none." }}
  {{- end }}
{{- end }}
