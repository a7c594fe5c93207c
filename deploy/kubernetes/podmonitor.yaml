# Scrapes all workers with the job name connectd, as the alerts and the dashboard expect.
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: connectd
  labels: {app.kubernetes.io/name: connectd}
spec:
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels: {app.kubernetes.io/name: connectd}
  podMetricsEndpoints:
    - {port: rest, path: /metrics}
