# Generated from deploy/chart by `make generate`. Do not edit.
# These replicas do not tolerate readiness taints or the cordon. They are scheduled to healthy nodes, and a drain evicts them
# like other pods. While none of them can run, the standby leads.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: controller
  namespace: fettle-system
  labels: {app.kubernetes.io/name: controller, app.kubernetes.io/part-of: fettle}
spec:
  replicas: 2
  strategy:
    rollingUpdate: {maxSurge: 25%, maxUnavailable: 25%}
  selector:
    matchLabels: {app.kubernetes.io/name: controller, app.kubernetes.io/part-of: fettle}
  template:
    metadata:
      labels:
        app.kubernetes.io/name: controller
        app.kubernetes.io/part-of: fettle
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
      tolerations:
        - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
        - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
        - effect: NoSchedule
          key: node-role.kubernetes.io/control-plane
          operator: Exists
        - key: CriticalAddonsOnly
          operator: Exists
      affinity:
        nodeAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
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
      topologySpreadConstraints:
        - labelSelector:
            matchLabels:
              app.kubernetes.io/name: controller
              app.kubernetes.io/part-of: fettle
          maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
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
            - --metrics-bind-address=:8080
            - --health-probe-bind-address=:8081
            - --leader-elect
            - --log-format=json
            - --webhook-bind-address=:9443
          ports:
            - {name: metrics, containerPort: 8080}
            - {name: health, containerPort: 8081}
          livenessProbe:
            httpGet: {path: /healthz, port: health}
            periodSeconds: 20
            failureThreshold: 3
          # The probe also fails on a drained node while another pod serves the webhooks. The drain waits for that.
          readinessProbe:
            httpGet: {path: /readyz, port: health}
            initialDelaySeconds: 5
            periodSeconds: 2
            timeoutSeconds: 3
            failureThreshold: 3
          # The pod serves until the API server has learned of its deletion.
          lifecycle:
            preStop:
              sleep: {seconds: 3}
