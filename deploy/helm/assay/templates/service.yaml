apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name | quote }}
  labels: {{- include "assay.labels" . | nindent 4 }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "assay.labels" . | nindent 4 }}
    # Only the first pod, even if somebody scales the StatefulSet: see there.
    statefulset.kubernetes.io/pod-name: {{ .Release.Name }}-0
  ports:
    - {name: grpc, port: 7070, targetPort: grpc}
    - {name: https, port: 7071, targetPort: https}
    {{- range .Values.service.extraPorts }}
    - {{ toJson . }}
    {{- end }}
