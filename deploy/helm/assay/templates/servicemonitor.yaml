{{- if (.Values.serviceMonitor).enabled }}
{{- $monitor := .Values.serviceMonitor }}
{{- $secret := required "Prometheus needs a key and the nodes' CA certificate. Put them into a Secret as assay.key and assay-ca.crt, and name it in serviceMonitor.secret." $monitor.secret }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ .Release.Name | quote }}
  labels: {{- merge dict ($monitor.labels | default dict) (include "assay.labels" . | fromYaml) | toYaml | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "assay.labels" . | nindent 6 }}
  endpoints:
    # Only the headless Service has a port of this name, so each pod is scraped once.
    - port: metrics
      scheme: https
      interval: {{ $monitor.interval | default "15s" | quote }}
      authorization:
        credentials: {name: {{ quote $secret }}, key: assay.key}
      tlsConfig:
        serverName: {{ .Release.Name }}.{{ .Release.Namespace }}.svc
        ca:
          secret: {name: {{ quote $secret }}, key: assay-ca.crt}
      relabelings:
        # Assay's alerts expect one job for each cluster, with a name that begins with "assay".
        - {action: replace, targetLabel: job, replacement: assay-{{ .Release.Namespace }}-{{ .Release.Name }}}
        # A pod keeps its name when it restarts, but not its address.
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
{{- end }}
