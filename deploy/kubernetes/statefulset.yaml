apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: connectd
  labels: {app.kubernetes.io/name: connectd}
spec:
  replicas: 3
  serviceName: connectd-workers
  # New workers start together. Updates still restart one at a time.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app.kubernetes.io/name: connectd}
  template:
    metadata:
      labels: {app.kubernetes.io/name: connectd}
    spec:
      # A worker commits the offsets of its tasks and leaves the group within a minute.
      terminationGracePeriodSeconds: 75
      automountServiceAccountToken: false
      # Variables for services could be taken for settings, whose prefix is CONNECT_.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: connectd}
      containers:
        - name: connectd
          image: connectd
          args: [run, -c, /etc/connectd/connectd.properties, --data-dir, /var/lib/connectd]
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: CONNECT_REST_ADVERTISED_HOST_NAME
              value: $(POD_NAME).connectd-workers.$(POD_NAMESPACE).svc
          ports:
            - {name: rest, containerPort: 8083}
          # The REST API answers / as soon as the process runs. A worker without brokers is therefore not killed, but it
          # is not ready.
          startupProbe:
            httpGet: {path: /, port: rest}
            periodSeconds: 1
            failureThreshold: 60
          livenessProbe:
            httpGet: {path: /, port: rest}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /health, port: rest}
            periodSeconds: 5
            timeoutSeconds: 5
          resources:
            requests: {cpu: 500m, memory: 512Mi}
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: settings, mountPath: /etc/connectd, readOnly: true}
            - {name: secrets, mountPath: /run/secrets/connectd, readOnly: true}
            - {name: data, mountPath: /var/lib/connectd}
      volumes:
        - name: settings
          configMap: {name: connectd}
        - name: secrets
          secret: {secretName: connectd-secrets, optional: true}
  # The worker's identity in the group, and local copies of the state of stream processors.
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
