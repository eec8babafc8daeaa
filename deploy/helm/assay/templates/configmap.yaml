{{- include "assay.validate" . -}}
# A file for each pod. A pod beyond replicas has none and does not start, so kubectl scale cannot add a second SQLite.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-config
  labels: {{- include "assay.labels" . | nindent 4 }}
data:
  {{- range $pool := include "assay.pools" . | fromJsonArray }}
  {{- range until (int .Values.replicas) }}
  {{ $pool.name }}-{{ . }}.yaml: |
    {{- include "assay.config" (list $pool .) | nindent 4 }}
  {{- end }}
  {{- end }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-recipes
  labels: {{- include "assay.labels" . | nindent 4 }}
data:
  {{- range $name, $text := .Values.recipes }}
  {{- /* Quoted, so that every byte arrives: a recipe's digest covers its text. */}}
  {{ trimSuffix ".yaml" $name | printf "%s.yaml" | quote }}: {{ quote $text }}
  {{- end }}
