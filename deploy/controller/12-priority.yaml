# An API server that has more to do than it can lets requests wait by priority level, and ServiceAccounts share one: the leader's
# lease would wait behind thousands of agents, and behind the controller's own writes, and be lost when it is needed most.
# Kubernetes keeps a level for this, but by itself only for ServiceAccounts of kube-system. The canary among the agents' leases is
# left where theirs are: it has to be as late as they.
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: FlowSchema
metadata:
  name: fettle-leader-election
  labels: {app.kubernetes.io/name: controller, app.kubernetes.io/part-of: fettle}
spec:
  matchingPrecedence: 250
  priorityLevelConfiguration: {name: leader-election}
  distinguisherMethod: {type: ByUser}
  rules:
    - subjects:
        - kind: ServiceAccount
          serviceAccount: {name: controller, namespace: fettle-system}
      resourceRules:
        - apiGroups: [coordination.k8s.io]
          resources: [leases]
          namespaces: [fettle-system]
          verbs: [get, create, update]
