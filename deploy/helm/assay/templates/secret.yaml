{{- if not .Values.existingSecret }}
{{- $installed := lookup "v1" "Secret" .Release.Namespace .Release.Name }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ .Release.Name | quote }}
  labels: {{- include "assay.labels" . | nindent 4 }}
  annotations:
    # Every credential trusts this CA, so it outlives helm uninstall, as the volumes do.
    helm.sh/resource-policy: keep
# helm template cannot see the installed keys, and draws new ones. Applying those must fail.
immutable: true
data:
  admin.key: {{ dig "data" "admin.key" (randBytes 32 | b64enc) $installed | quote }}
  ca.key: {{ dig "data" "ca.key" (genPrivateKey "ecdsa" | b64enc) $installed | quote }}
  gossip.key: {{ dig "data" "gossip.key" (randBytes 32 | b64enc) $installed | quote }}
{{- end }}
