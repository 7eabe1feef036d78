# Keeps new pods off a node until the node agents of Istio's ambient mode are ready on it. A pod that starts before
# istio-cni-node would bypass the mesh. Apply this after Istio.
apiVersion: readiness.node.x-k8s.io/v1alpha1
kind: NodeReadinessRule
metadata:
  name: istio-ambient
spec:
  nodeSelector:
    matchLabels: {kubernetes.io/os: linux}
    # These nodes run no DaemonSets.
    matchExpressions:
      - {key: eks.amazonaws.com/compute-type, operator: NotIn, values: [fargate]}
      - {key: type, operator: NotIn, values: [virtual-kubelet]}
  # On OpenShift, Istio installs both in kube-system.
  objects:
    - name: cni
      daemonSet: {namespace: istio-system, name: istio-cni-node}
    - name: ztunnel
      daemonSet: {namespace: istio-system, name: ztunnel}
  # Both DaemonSets tolerate every taint. ztunnel needs istiod and the cluster's DNS, so give those this toleration:
  #   {key: readiness.k8s.io/service-mesh, operator: Exists}
  # Otherwise none of them can start when all nodes are new.
  taint: {key: readiness.k8s.io/service-mesh, effect: NoSchedule}
  # Needs the Helm value newNodes.enabled=true.
  taintNewNodes: true
  enforcementMode: continuous
  # Limits the effect of a fault in the whole mesh. New nodes are tainted regardless.
  maxTainted: 30%
