{{- define "assay.labels" -}}
app.kubernetes.io/name: assay
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- /*
All pools as a JSON list, starting with the main pool, which the top-level values describe. Each pool has the keys
Values, Release and Chart, so that a template can take it in place of the chart's context, and also:
  name:     the name of the pool's StatefulSet
  selector: the labels by which that StatefulSet selects its pods
  prefix:   where the pool's values are, for error messages

The main pool has no label of its own, because Kubernetes refuses to change an installed selector. Its selector thus
matches the other pools' pods too, but a StatefulSet manages only the pods that are named after it.
*/}}
{{- define "assay.pools" }}
  {{- $labels := include "assay.labels" . | fromYaml }}
  {{- $pools := list (dict "name" .Release.Name "selector" $labels "prefix" "" "Values" (omit .Values "pools")) }}
  {{- range $pool, $own := .Values.pools }}
    {{- $values := omit $.Values "pools" | deepCopy }}
    {{- $_ := set $values.service "podAddresses" list }}
    {{- range $key, $value := $own }}
      {{- if has $key (list "config" "image" "service" "storage" "podLabels" "podAnnotations") }}
        {{- $value = mergeOverwrite (get $values $key | default dict) $value }}
      {{- end }}
      {{- $_ := set $values $key $value }}
    {{- end }}
    {{- $pools = append $pools (dict
        "name" (printf "%s-%s" $.Release.Name $pool)
        "selector" (merge (dict "assay/pool" $pool) $labels)
        "prefix" (printf "pools.%s." $pool)
        "Values" $values) }}
  {{- end }}
  {{- range $pools }}
    {{- $_ := set . "Release" (pick $.Release "Name" "Namespace") }}
    {{- $_ = set . "Chart" (dict "AppVersion" $.Chart.AppVersion) }}
  {{- end }}
  {{- toJson $pools }}
{{- end }}

{{- /* The names of the pods of all pools, as a JSON list. */}}
{{- define "assay.pods" }}
  {{- $pods := list }}
  {{- range $pool := include "assay.pools" . | fromJsonArray }}
    {{- range until (int .Values.replicas) }}
      {{- $pods = append $pods (printf "%s-%d" $pool.name .) }}
    {{- end }}
  {{- end }}
  {{- toJson $pods }}
{{- end }}

{{- /* A pool's CPU request, rounded up to whole cores, or 0. As in Kubernetes, the request defaults to the limit. */}}
{{- define "assay.requestedCores" }}
  {{- $resources := .Values.resources | default dict }}
  {{- $cpu := ($resources.requests).cpu | default ($resources.limits).cpu | default 0 | toString }}
  {{- divf (trimSuffix "m" $cpu) (hasSuffix "m" $cpu | ternary 1000 1) | ceil }}
{{- end }}

{{- /* The sections of the configuration that the database stores for the whole plant. */}}
{{- define "assay.plantSections" }}parts arming alarms delivery stats retention sso{{ end }}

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

{{- /* The configuration file of a pod. The argument is (list pool ordinal). */}}
{{- define "assay.config" }}
  {{- $pool := index . 0 }}
  {{- $values := $pool.Values }}
  {{- $name := $pool.Release.Name }}
  {{- $pod := printf "%s-%d" $pool.name (index . 1) }}
  {{- $public := printf "%s.%s.svc" $pod $pool.Release.Namespace }}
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
      {{- $_ = set $own.cluster "join" (list (printf "%s-nodes.%s.svc:7072" $name $pool.Release.Namespace)) }}
      {{- $_ = set $own.cluster "key_file" "/run/secrets/assay/gossip.key" }}
    {{- end }}
  {{- end }}
  {{- $config := deepCopy $values.config }}
  {{- range $section, $keys := $own }}
    {{- $given := get $config $section | default dict }}
    {{- range $key, $value := $keys }}
      {{- if hasKey $given $key }}
        {{- fail (printf "%sconfig.%s.%s is set by the chart: remove it. See the values database, service and recipes." $pool.prefix $section $key) }}
      {{- end }}
      {{- if $value }}
        {{- $_ := set $config $section (set $given $key $value) }}
      {{- end }}
    {{- end }}
  {{- end }}
  {{- /* A pod without a CPU limit sees all cores of its machine, and the node would count on having them. */}}
  {{- $inference := $config.inference | default dict }}
  {{- $cores := include "assay.requestedCores" $pool | int }}
  {{- if and $cores (kindIs "invalid" $inference.threads) }}
    {{- $_ := set $config "inference" (set $inference "threads" $cores) }}
  {{- end }}
  {{- $hosts := append ($config.listen.hosts | default list) $values.service.address }}
  {{- range list $name $pod }}
    {{- $domain := printf "%s.%s" . $pool.Release.Namespace }}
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
Changes when a pool's pods must restart. The plant's settings and the recipes are left out, because a running node submits
them to the database. So is the number of replicas.
*/}}
{{- define "assay.restartChecksum" }}
  {{- $config := include "assay.config" (list . 0) | fromYaml }}
  {{- range include "assay.plantSections" . | splitList " " }}
    {{- $config = omit $config . }}
  {{- end }}
  {{- list $config .Values.service.podAddresses | toJson | sha256sum }}
{{- end }}

{{- /* The spec of a pool's volume claims, as JSON. Kubernetes refuses to change it in a StatefulSet, so an upgrade keeps it. */}}
{{- define "assay.claim" }}
  {{- $size := .Values.storage.size }}
  {{- $class := .Values.storage.className }}
  {{- with lookup "apps/v1" "StatefulSet" .Release.Namespace .name }}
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
  {{- if and .Values.pools (not .Values.database.url) }}
    {{- fail "Pools need one database: each would keep its own results, and could pass a part that failed at another. Set database.url to a PostgreSQL, or remove pools." }}
  {{- end }}
  {{- if and (gt (int .Values.replicas) 1) (not .Values.database.url) }}
    {{- fail "Several replicas need one database: each would keep its own results, and could pass a part that failed at another. Set database.url to a PostgreSQL, or replicas to 1." }}
  {{- end }}
  {{- if regexMatch "://[^/@]*:[^/]*@|[?&]password=" .Values.database.url }}
    {{- fail "database.url contains a password, which would be stored in a ConfigMap. Put it into a Secret, and name that in database.passwordSecret." }}
  {{- end }}
  {{- range $pool, $own := .Values.pools }}
    {{- if gt (len (print $.Release.Name "-" $pool)) 52 }}
      {{- fail (printf "The name %s-%s has more than 52 characters, so Kubernetes could not create its pods. Shorten the pool's name." $.Release.Name $pool) }}
    {{- end }}
    {{- /* The shared Service leads a PLC to any pod, so the section plc must not differ either. */}}
    {{- range include "assay.plantSections" $ | print "plc " | splitList " " }}
      {{- if hasKey ($own.config | default dict) . }}
        {{- fail (printf "pools.%s.config.%s must be the same on all nodes. Move it to config.%s." $pool . .) }}
      {{- end }}
    {{- end }}
  {{- end }}
  {{- $pools := include "assay.pools" . | fromJsonArray }}
  {{- $taken := dict }}
  {{- range $pool := $pools }}
    {{- range .Values.service.podAddresses }}
      {{- $other := eq . ($.Values.service.address | default "") | ternary "service.address" (get $taken .) }}
      {{- if $other }}
        {{- fail (printf "%s is in %s and in %sservice.podAddresses, and two Services cannot share it. Give one of them another address." . $other $pool.prefix) }}
      {{- end }}
      {{- $_ := set $taken . (print $pool.prefix "service.podAddresses") }}
    {{- end }}
  {{- end }}
  {{- range $pool := $pools }}
    {{- $count := .Values.service.podAddresses | default list | len }}
    {{- if and $taken (lt $count (int .Values.replicas)) }}
      {{- fail (printf "%sservice.podAddresses has %d addresses for %d replicas, so cameras could not reach every pod. Give each pod one." .prefix $count (int .Values.replicas)) }}
    {{- end }}
    {{- range $label, $_ := .Values.podLabels }}
      {{- if or (hasKey $pool.selector $label) (eq $label "assay/pool") }}
        {{- fail (printf "The chart selects pods by the label %s. Remove it from %spodLabels." $label $pool.prefix) }}
      {{- end }}
    {{- end }}
    {{- if hasKey (.Values.podAnnotations | default dict) "checksum/config" }}
      {{- fail (printf "The chart restarts pods by the annotation checksum/config. Remove it from %spodAnnotations." .prefix) }}
    {{- end }}
  {{- end }}
{{- end }}

{{- /*
Fails if a pool is installed with another minor version. A rolling update would never end, because the first new pod
waits until all older nodes have stopped. A tag that is no version, such as "latest", cannot be compared.
*/}}
{{- define "assay.refuseMinorUpgrade" }}
  {{- $minor := "^[0-9]+\\.[0-9]+" }}
  {{- $new := .Values.image.tag | default .Chart.AppVersion | toString | trimPrefix "v" | regexFind $minor }}
  {{- with lookup "apps/v1" "StatefulSet" .Release.Namespace .name }}
    {{- $image := (first .spec.template.spec.containers).image | splitList "@" | first }}
    {{- $old := splitList ":" $image | last | trimPrefix "v" | regexFind $minor }}
    {{- if and $old $new (ne $old $new) }}
      {{- $stop := printf "kubectl delete statefulsets -l app.kubernetes.io/instance=%s --cascade=foreground" $.Release.Name }}
      {{- $reason := printf "%s runs Assay %s, which cannot run beside %s" $.name $old $new }}
      {{- fail (printf "%s: stop all nodes with '%s', which keeps their volumes, and upgrade again" $reason $stop) }}
    {{- end }}
  {{- end }}
{{- end }}
