# The controller trusts its own node annotations: they record which taints and cordons it may remove and which rules a node
# has passed. A kubelet may edit its Node's annotations, so it could make the controller remove any taint or cordon. This
# policy reserves the annotations for clients that may update noderecords.fettle.dev, a resource that exists only in RBAC.
# It fails closed, and checks the client only if one of the annotations changes.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: noderecords.fettle.dev
  labels: {{ include "fettle.labels" (list $ "controller") }}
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
        .filter(k, k in ['fettle.dev/taints', 'fettle.dev/judged', 'fettle.dev/verified-boot', 'fettle.dev/cordoned', 'fettle.dev/mirror', 'fettle.dev/nodewright-seen',
          'fettle.dev/runtime-required-withheld', 'fettle.dev/maintenance', 'fettle.dev/opt-out-labels', 'fettle.dev/opt-out-annotations',
          'fettle.dev/health-before', 'fettle.dev/maintenance-records', 'fettle.dev/foreign-cordon-time', 'fettle.dev/outages',
          'fettle.dev/first-served', 'fettle.dev/provider-request', 'fettle.dev/rack', 'fettle.dev/rack-cordon', 'fettle.dev/startup-failure', 'fettle.dev/tainted-for']
        || k.startsWith('readiness.k8s.io/bootstrap-completed-'))
    # The record that is added at admission looks as if the kubelet had sent it. It may therefore claim only taints that the
    # node is created with.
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
        'these node annotations belong to the Fettle controller, and changing them requires permission to update noderecords.fettle.dev: '
        + variables.changed.join(', ')
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: noderecords.fettle.dev
  labels: {{ include "fettle.labels" (list $ "controller") }}
spec:
  policyName: noderecords.fettle.dev
  validationActions: [Deny]
---
# The controller yields to node-readiness-controller or NodeWright while their leader Lease is renewed in any namespace. A
# tenant could create such a Lease to stop Fettle, so these names are reserved for clients that may patch nodes.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: foreign-leases.fettle.dev
  labels: {{ include "fettle.labels" (list $ "controller") }}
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
      message: a Lease with this name makes Fettle yield to another controller, so writing it requires permission to patch nodes
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: foreign-leases.fettle.dev
  labels: {{ include "fettle.labels" (list $ "controller") }}
spec:
  policyName: foreign-leases.fettle.dev
  validationActions: [Deny]
---
# The controller restores the status of a Maintenance from its record, so a forged one would skip the budget and the other guards.
# A Maintenance with spec.repair counts as a repair of that policy, and its release runs the policy's verify package.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: maintenancerecords.fettle.dev
  labels: {{ include "fettle.labels" (list $ "controller") }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - {apiGroups: [fettle.dev], apiVersions: ["*"], resources: [maintenances], operations: [CREATE, UPDATE]}
  variables:
    - name: annotations
      expression: dyn(object).metadata.?annotations.orValue({})
    - name: before
      expression: "request.operation == 'CREATE' ? {} : dyn(oldObject).metadata.?annotations.orValue({})"
    - name: written # spec.repair cannot be changed
      expression: >-
        ['fettle.dev/record', 'fettle.dev/halt-record', 'fettle.dev/late-fault', 'fettle.dev/shared-cause', 'fettle.dev/during-work',
          'fettle.dev/repair-settings'].filter(k, k in variables.annotations && variables.annotations[?k] != variables.before[?k])
        + (request.operation == 'CREATE' && has(dyn(object).spec.repair) ? ['spec.repair'] : [])
  validations:
    - expression: size(variables.written) == 0 || authorizer.group('fettle.dev').resource('noderecords').check('update').allowed()
      reason: Forbidden
      messageExpression: >-
        'setting ' + variables.written[0] + ' requires permission to update noderecords.fettle.dev; '
        + 'remove it from the manifest unless you restore a backup'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: maintenancerecords.fettle.dev
  labels: {{ include "fettle.labels" (list $ "controller") }}
spec:
  policyName: maintenancerecords.fettle.dev
  validationActions: [Deny]
---
# An agent obeys the silences in the spec of its Host. One that a user wrote there would have no author, and be in no list.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: hostspec.fettle.dev
  labels: {{ include "fettle.labels" (list $ "controller") }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - {apiGroups: [fettle.dev], apiVersions: ["*"], resources: [hosts], operations: [CREATE, UPDATE]}
  validations:
    - expression: >-
        request.operation == 'UPDATE' && dyn(object).?spec == dyn(oldObject).?spec
        || authorizer.group('fettle.dev').resource('noderecords').check('update').allowed()
      reason: Forbidden
      message: >-
        the spec of a Host belongs to the Fettle controller, and writing it requires permission to update noderecords.fettle.dev;
        to silence a fault, use kubectl fettle silence
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: hostspec.fettle.dev
  labels: {{ include "fettle.labels" (list $ "controller") }}
spec:
  policyName: hostspec.fettle.dev
  validationActions: [Deny]
---
# Permission to create Maintenances is enough to reboot, hold and quarantine nodes. A package runs as root, restartUnits can start
# any unit, and external, replace and provider can destroy a machine. These steps also need permission to use maintenancesteps.fettle.dev, a resource
# that exists only in RBAC and whose names are those of the steps.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: maintenancesteps.fettle.dev
  labels: {{ include "fettle.labels" (list $ "controller") }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules: # the node and the steps of a Maintenance cannot be changed
      - {apiGroups: [fettle.dev], apiVersions: ["*"], resources: [maintenances], operations: [CREATE]}
      - {apiGroups: [fettle.dev], apiVersions: ["*"], resources: [repairpolicies], operations: [CREATE, UPDATE]}
  variables:
    - name: spec
      expression: dyn(object).spec
    - name: oldSpec
      expression: "request.operation == 'UPDATE' ? dyn(oldObject).spec : {}"
    {{- include "fettle.repairVariables" . | nindent 4 }}
    - name: used
      expression: >-
        variables.sameReach ? [] : ['runPackage', 'restartUnits', 'external', 'replace', 'provider'].filter(action, variables.parts.exists(part,
          part.?steps.orValue([]).exists(step, action in step) || action == 'runPackage' && 'package' in part.?verify.orValue({})))
  validations:
    {{- range $action, $what := dict "runPackage" "a runPackage step or a verify package" "restartUnits" "a restartUnits step" "external" "an external step" "replace" "a replace step" "provider" "a provider step" }}
    - expression: >-
        !('{{ $action }}' in variables.used) || authorizer.group('fettle.dev').resource('maintenancesteps').name('{{ $action }}').check('use').allowed()
      reason: Forbidden
      message: {{ $what }} requires permission to use maintenancesteps.fettle.dev/{{ $action }}, which the ClusterRole fettle-repair-author has
    {{- end }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: maintenancesteps.fettle.dev
  labels: {{ include "fettle.labels" (list $ "controller") }}
spec:
  policyName: maintenancesteps.fettle.dev
  validationActions: [Deny]
---
# Only the value "true" pauses or disables a NodeWright, or excludes a node. This policy rejects nothing. It makes kubectl print a
# warning when a user sets another value.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: mistyped-values.fettle.dev
  labels: {{ include "fettle.labels" (list $ "controller") }}
spec:
  failurePolicy: Ignore
  matchConstraints:
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], resources: [nodes], operations: [CREATE, UPDATE]}
      - {apiGroups: [nodewright.nvidia.com], apiVersions: [v1alpha1], resources: [nodewrights], operations: [CREATE, UPDATE]}
      - {apiGroups: [skyhook.nvidia.com], apiVersions: [v1alpha1], resources: [skyhooks], operations: [CREATE, UPDATE]}
  variables:
    - name: field
      expression: "request.resource.resource == 'nodes' ? 'labels' : 'annotations'"
    - name: values
      expression: dyn(object).metadata[?variables.field].orValue({})
    - name: mistyped
      expression: >-
        (variables.field == 'labels' ? ['nodewright.nvidia.com/ignore', 'skyhook.nvidia.com/ignore']
          : ['nodewright.nvidia.com/pause', 'nodewright.nvidia.com/disable', 'skyhook.nvidia.com/pause', 'skyhook.nvidia.com/disable'])
        .filter(k, k in variables.values && !(variables.values[k] in ['true', 'false'])
          && (request.operation == 'CREATE' || dyn(oldObject).metadata[?variables.field][?k].orValue('true') != variables.values[k]))
  validations:
    - expression: size(variables.mistyped) == 0
      messageExpression: >-
        variables.mistyped[0] + ' has no effect with this value; write "true" in lower case'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: mistyped-values.fettle.dev
  labels: {{ include "fettle.labels" (list $ "controller") }}
spec:
  policyName: mistyped-values.fettle.dev
  validationActions: [Warn]
