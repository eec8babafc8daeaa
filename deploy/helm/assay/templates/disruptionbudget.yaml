{{- if gt (include "assay.pods" . | fromJsonArray | len) 1 }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .Release.Name | quote }}
  labels: {{- include "assay.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "assay.labels" . | nindent 6 }}
{{- end }}
