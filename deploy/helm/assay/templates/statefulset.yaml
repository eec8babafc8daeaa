{{- include "assay.validate" . -}}
{{- $name := .Release.Name }}
{{- $ports := include "assay.ports" . | fromJsonArray }}
{{- $lowestPort := 1024 }}
{{- range $ports }}
  {{- $lowestPort = min $lowestPort .port }}
{{- end }}
{{- range include "assay.pools" . | fromJsonArray }}
{{- include "assay.refuseMinorUpgrade" . }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .name | quote }}
  labels: {{- toYaml .selector | nindent 4 }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ .Values.replicas }}
  # A pod that cannot start holds up neither the start of the others nor a rollback. Updates still go one by one.
  podManagementPolicy: Parallel
  minReadySeconds: {{ .Values.minReadySeconds }}
  selector:
    matchLabels: {{- toYaml .selector | nindent 6 }}
  template:
    metadata:
      labels: {{- merge dict .selector (.Values.podLabels | default dict) | toYaml | nindent 8 }}
      annotations:
        checksum/config: {{ include "assay.restartChecksum" . | quote }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      terminationGracePeriodSeconds: 70
      automountServiceAccountToken: false
      enableServiceLinks: false
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ quote . }}
        {{- end }}
      {{- end }}
      {{- range $key, $value := pick .Values "nodeSelector" "tolerations" "priorityClassName" "runtimeClassName" }}
      {{- if $value }}
      {{ $key }}: {{ toJson $value }}
      {{- end }}
      {{- end }}
      {{- $selector := dict "matchLabels" (include "assay.labels" . | fromYaml) }}
      {{- $oneMachine := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $selector }}
      affinity:
        podAntiAffinity:
          {{- if eq .Values.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution: [{{ toJson $oneMachine }}]
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {{ toJson $oneMachine }}}]
          {{- end }}
      securityContext:
        runAsNonRoot: true
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
        {{- with .Values.supplementalGroups }}
        supplementalGroups: {{ toJson . }}
        {{- end }}
        {{- if lt (int $lowestPort) 1024 }}
        sysctls: [{name: net.ipv4.ip_unprivileged_port_start, value: {{ quote $lowestPort }}}]
        {{- end }}
      containers:
        - name: assayd
          image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
          args: ["--config=/etc/assay/config/$(POD_NAME).yaml"]
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            {{- if .Values.database.url }}
            - {name: ASSAYD_CLUSTER__ADVERTISE, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            {{- end }}
          ports:
            {{- range $ports }}
            - {name: {{ .name }}, containerPort: {{ .port }}}
            {{- end }}
          startupProbe:
            httpGet: {path: /healthz, port: https, scheme: HTTPS}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 720 # an hour for a schema migration, or for the database to return
          livenessProbe:
            httpGet: {path: /healthz, port: https, scheme: HTTPS}
            timeoutSeconds: 5
            failureThreshold: 6
          # Not /readyz: without a usable recipe all pods would be unready, and nobody could reach one to mend that.
          readinessProbe:
            httpGet: {path: /startedz, port: https, scheme: HTTPS}
            periodSeconds: 5
            timeoutSeconds: 5
          resources: {{ toJson .Values.resources }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: state, mountPath: /var/lib/assay, subPath: data}
            - {name: config, mountPath: /etc/assay/config, readOnly: true}
            - {name: recipes, mountPath: /etc/assay/recipes, readOnly: true}
            - {name: secrets, mountPath: /run/secrets/assay, readOnly: true}
            - {name: tmp, mountPath: /tmp}
            {{- range .Values.extraVolumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        - {name: tmp, emptyDir: {}}
        - {name: config, configMap: {name: {{ $name }}-config}}
        - {name: recipes, configMap: {name: {{ $name }}-recipes}}
        - name: secrets
          projected:
            defaultMode: 288 # 0440
            sources:
              - secret: {name: {{ .Values.existingSecret | default $name | quote }}}
              {{- with .Values.database.passwordSecret }}
              {{- if .name }}
              - secret: {name: {{ quote .name }}, items: [{key: {{ quote .key }}, path: database.password}]}
              {{- end }}
              {{- end }}
              {{- with .Values.database.caSecret }}
              {{- if .name }}
              - secret: {name: {{ quote .name }}, items: [{key: {{ quote .key }}, path: database-ca.crt}]}
              {{- end }}
              {{- end }}
        {{- range .Values.extraVolumes }}
        - {{ toJson . }}
        {{- end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: state}
      spec: {{ include "assay.claim" . }}
{{- end }}
