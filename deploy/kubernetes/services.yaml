# The REST API of the group: any worker answers for all of them.
apiVersion: v1
kind: Service
metadata:
  name: connectd
  labels: {app.kubernetes.io/name: connectd}
spec:
  selector: {app.kubernetes.io/name: connectd}
  ports:
    - {name: rest, port: 8083, targetPort: rest}
---
# Gives each worker a host name, by which the others forward requests to it, even while it is starting.
apiVersion: v1
kind: Service
metadata:
  name: connectd-workers
  labels: {app.kubernetes.io/name: connectd}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: connectd}
  ports:
    - {name: rest, port: 8083, targetPort: rest}
---
# Limits how many workers a drain of nodes stops at the same time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: connectd
  labels: {app.kubernetes.io/name: connectd}
spec:
  maxUnavailable: 1
  # A worker that is not ready does not block the drain of its node.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {app.kubernetes.io/name: connectd}
