# Generated from deploy/chart by `make generate`. Do not edit.
# The standby starts when every node is tainted or cordoned, and when the pod network is down. It leads only until a replica
# of the Deployment "controller" requests the Lease.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: controller-standby
  namespace: fettle-system
  labels: {app.kubernetes.io/name: controller, app.kubernetes.io/part-of: fettle, "app.kubernetes.io/component": "standby"}
spec:
  replicas: 1
  # Two standbys cannot share a node's ports.
  strategy:
    rollingUpdate: {maxSurge: 0, maxUnavailable: 1}
  selector:
    matchLabels: {app.kubernetes.io/name: controller, app.kubernetes.io/component: standby}
  template:
    metadata:
      # Without part-of, so that the selector of the Deployment "controller" does not match.
      labels:
        app.kubernetes.io/component: standby
        app.kubernetes.io/name: controller
    spec:
      serviceAccountName: controller
      nodeSelector:
        kubernetes.io/os: linux
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      priorityClassName: system-cluster-critical
      # A node that is not ready may be unable to start the pod. Kubernetes does not evict it while no node is ready.
      hostNetwork: true
      dnsPolicy: Default
      # The first matching toleration counts.
      tolerations:
        - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 120}
        - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
        - {operator: Exists, effect: NoExecute}
        - {operator: Exists, effect: NoSchedule}
      affinity:
        nodeAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - preference:
              matchExpressions:
              - key: node.kubernetes.io/exclude-from-external-load-balancers
                operator: DoesNotExist
            weight: 100
          - preference:
              matchExpressions:
              - key: node.kubernetes.io/exclude-from-external-load-balancers
                operator: Exists
              - key: eks.amazonaws.com/nodegroup
                operator: DoesNotExist
            weight: 100
          - preference:
              matchExpressions:
              - key: nvidia.com/gpu.present
                operator: DoesNotExist
              - key: cloud.google.com/gke-accelerator
                operator: DoesNotExist
              - key: kubernetes.azure.com/accelerator
                operator: DoesNotExist
              - key: k8s.amazonaws.com/accelerator
                operator: DoesNotExist
              - key: eks.amazonaws.com/instance-gpu-name
                operator: DoesNotExist
              - key: karpenter.k8s.aws/instance-gpu-name
                operator: DoesNotExist
            weight: 100
        podAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: controller
                  app.kubernetes.io/part-of: fettle
              topologyKey: kubernetes.io/hostname
            weight: 100
      containers:
        - name: controller
          image: fettle.dev/controller:dev
          imagePullPolicy: IfNotPresent
          env:
            - name: FETTLE_MEMORY_LIMIT
              valueFrom: {resourceFieldRef: {resource: limits.memory, divisor: "1"}}
            - name: FETTLE_NODE_NAME
              valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
          resources:
            limits:
              memory: 1280Mi
            requests:
              cpu: 20m
              memory: 64Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          args:
            - --standby
            - --health-probe-bind-address=127.0.0.1:9441
            - --leader-elect
            - --log-format=json
            - --webhook-bind-address=:9443
          ports:
            - {name: webhook, containerPort: 9443}
          livenessProbe:
            httpGet: {host: 127.0.0.1, path: /healthz, port: 9441}
            periodSeconds: 20
            failureThreshold: 3
          # The probe also fails on a drained node while another pod serves the webhooks. The drain waits for that.
          readinessProbe:
            httpGet: {host: 127.0.0.1, path: /readyz, port: 9441}
            initialDelaySeconds: 5
            periodSeconds: 2
            timeoutSeconds: 3
            failureThreshold: 3
          # The pod serves until the API server has learned of its deletion.
          lifecycle:
            preStop:
              sleep: {seconds: 3}
