# What the controller notes on a Node it believes later: which taints are its own, and so may be taken off (fettle.dev/taints),
# which rules have judged the node (fettle.dev/judged), which it has passed (readiness.k8s.io/bootstrap-completed-…), whose its
# cordon is (fettle.dev/cordoned), and what it was last told of its work (fettle.dev/mirror, fettle.dev/nodewright-seen).
# Kubelets may change annotations of their own Nodes, and so could have us take off anybody's taint, lift anybody's cordon, or
# let them pass a rule.
# Therefore these annotations are for those alone who may update noderecords of fettle.dev: the controller (10-rights.yaml),
# and administrators who may do everything. There are no objects of that resource; it is a name to grant.
#
# The policy fails closed, and looks at who writes only where one of these annotations changes.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: noderecords.fettle.dev
  labels: {app.kubernetes.io/name: controller, app.kubernetes.io/part-of: fettle}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules: # a write to the status may change annotations, too
      - {apiGroups: [""], apiVersions: [v1], resources: [nodes, nodes/status], operations: [CREATE, UPDATE]}
  variables:
    - name: annotations
      expression: object.metadata.?annotations.orValue({})
    - name: before
      expression: "request.operation == 'CREATE' ? {} : oldObject.metadata.?annotations.orValue({})"
    - name: changed
      expression: >-
        (variables.annotations.filter(k, !(k in variables.before) || variables.annotations[k] != variables.before[k])
        + variables.before.filter(k, !(k in variables.annotations)))
        .filter(k, k in ['fettle.dev/taints', 'fettle.dev/judged', 'fettle.dev/cordoned', 'fettle.dev/mirror', 'fettle.dev/nodewright-seen']
        || k.startsWith('readiness.k8s.io/bootstrap-completed-'))
    # What deploy/new-nodes writes while a node is created, on behalf of its kubelet. It cannot be told from what the kubelet
    # sent, so it may claim what the node is created with and nothing else: no taint that comes later.
    - name: record
      expression: variables.annotations[?'fettle.dev/taints'].orValue('')
    - name: born
      expression: >-
        request.operation == 'CREATE' && variables.changed == ['fettle.dev/taints']
        && variables.record.startsWith('[{') && variables.record.endsWith('}]')
        && variables.record.substring(2, size(variables.record) - 2).split('},{').all(entry,
          object.spec.?taints.orValue([]).exists(t,
            entry.startsWith('"key":"' + t.key + '","effect":"' + t.effect + '","rules":["')
            && entry.substring(size('"key":"' + t.key + '","effect":"' + t.effect + '","rules":["')).matches('^[-0-9a-f]{36}(","[-0-9a-f]{36})*"]$')))
  validations:
    - expression: >-
        size(variables.changed) == 0 || variables.born
        || authorizer.group('fettle.dev').resource('noderecords').check('update').allowed()
      reason: Forbidden
      messageExpression: >-
        'only who may update noderecords.fettle.dev may change what the controller notes on a node; changed in annotations: '
        + variables.changed.join(', ')
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: noderecords.fettle.dev
  labels: {app.kubernetes.io/name: controller, app.kubernetes.io/part-of: fettle}
spec:
  policyName: noderecords.fettle.dev
  validationActions: [Deny]
---
# While the node readiness controller or that of NodeWright renews its leader lease, in whatever namespace, the controller leaves
# rules or NodeWrights to it. Whoever may edit a namespace may write Leases there, and so could stop us for the whole cluster.
# Therefore Leases of these two names are for those alone who may patch nodes, as both controllers may.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: foreign-leases.fettle.dev
  labels: {app.kubernetes.io/name: controller, app.kubernetes.io/part-of: fettle}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [coordination.k8s.io]
        apiVersions: [v1]
        resources: [leases]
        resourceNames: [ba65f13e.readiness.node.x-k8s.io, 3c22c1ae.nvidia.com]
        operations: [CREATE, UPDATE]
  validations:
    - expression: authorizer.group('').resource('nodes').check('patch').allowed()
      reason: Forbidden
      message: a Lease of this name has Fettle leave the nodes to another controller, and is for those who may patch nodes
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: foreign-leases.fettle.dev
  labels: {app.kubernetes.io/name: controller, app.kubernetes.io/part-of: fettle}
spec:
  policyName: foreign-leases.fettle.dev
  validationActions: [Deny]
