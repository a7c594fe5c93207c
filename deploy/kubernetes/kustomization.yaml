# A group of three workers on a Kafka cluster:
#   kubectl apply -k deploy/kubernetes
# docs/reference/deployment.md says what to change first.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - services.yaml
  - statefulset.yaml
  # Needs the Prometheus Operator.
  # - podmonitor.yaml
configMapGenerator:
  # The name ends in a hash of the content, so a change of the file restarts the workers, one after the other.
  - name: connectd
    files: [connectd.properties]
images:
  # Build the image from the checkout with deploy/Dockerfile, push it to your registry, and name it here.
  - name: connectd
    newName: connectd
    newTag: latest
