{{- if not .Values.existingSecret }}
{{- /* An upgrade keeps the key. */}}
{{- $before := lookup "v1" "Secret" .Release.Namespace .Release.Name }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ .Release.Name | quote }}
  labels: {{- include "assay.labels" . | nindent 4 }}
data:
  admin.key: {{ dig "data" "admin.key" (randBytes 32 | b64enc) $before | quote }}
{{- end }}
