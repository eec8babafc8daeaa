{{- include "assay.validate" . -}}
{{- $name := .Release.Name -}}
# The nodes find each other here, also while they start.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
  labels: {{- include "assay.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "assay.labels" . | nindent 4 }}
  ports:
    - {name: gossip-tcp, port: 7072, protocol: TCP}
    - {name: gossip-udp, port: 7072, protocol: UDP}
    {{- if (.Values.serviceMonitor).enabled }}
    - {name: metrics, port: 7071}
    {{- end }}
---
{{ include "assay.service" (dict "top" . "name" $name "address" .Values.service.address) }}
{{- range $pool := include "assay.pools" . | fromJsonArray }}
{{- range until (int .Values.replicas) }}
{{- $pod := printf "%s-%d" $pool.name . }}
{{- $address := "" }}
{{- if $pool.Values.service.podAddresses }}
  {{- $address = index $pool.Values.service.podAddresses . }}
{{- end }}
---
{{ include "assay.service" (dict "top" $pool "name" $pod "pod" $pod "address" $address) }}
{{- end }}
{{- end }}
