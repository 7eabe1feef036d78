# Generated from deploy/chart by `make generate`. Do not edit.
# Roles for users of kubectl fettle. Nothing binds them; see docs/install/kubernetes.md.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: fettle-viewer
  labels: {app.kubernetes.io/part-of: fettle}
rules:
  - {apiGroups: [fettle.dev], resources: [hosts, hostworks, fleetpolicies, operations, maintenances, repairpolicies, silences], verbs: [get, list, watch]}
  - {apiGroups: [nodewright.nvidia.com], resources: [nodewrights, deploymentpolicies], verbs: [get, list, watch]}
  - {apiGroups: [readiness.node.x-k8s.io], resources: [nodereadinessrules], verbs: [get, list, watch]}
  - {apiGroups: [""], resources: [nodes, pods, events], verbs: [get, list, watch]}
  - {apiGroups: [""], resources: [serviceaccounts], resourceNames: [nodeagent], verbs: [get]}
  - {apiGroups: [policy], resources: [poddisruptionbudgets], verbs: [get, list]}
  - {apiGroups: [apps], resources: [deployments, daemonsets, controllerrevisions], verbs: [get, list]}
  # why, for the pods of a dead node
  - {apiGroups: [batch], resources: [jobs], verbs: [get]}
  - {apiGroups: [""], resources: [persistentvolumeclaims], verbs: [get]}
  - {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [get, list]}
---
# For those who repair hardware. It reads tickets, and returns nodes that pass their verification.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: fettle-technician
  labels: {app.kubernetes.io/part-of: fettle}
rules:
  - {apiGroups: [fettle.dev], resources: [hosts, fleetpolicies, maintenances, repairpolicies, silences], verbs: [get, list, watch]}
  - {apiGroups: [""], resources: [nodes], verbs: [get, list, watch]}
  # ticket, which calls a node safe to switch off only while a controller is active
  - {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [fettle-controller, fettle-controller-canary], verbs: [get]}
  # release; the policy release-only.fettle.dev rejects any other change
  - {apiGroups: [fettle.dev], resources: [maintenances], verbs: [patch, release]}
---
# For on-call staff. It can disrupt nodes, but cannot run code of its own on them.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: fettle-on-call
  labels: {app.kubernetes.io/part-of: fettle}
rules:
  - {apiGroups: [fettle.dev], resources: [hosts, hostworks, fleetpolicies, operations, maintenances, repairpolicies, silences], verbs: [get, list, watch]}
  - {apiGroups: [nodewright.nvidia.com], resources: [nodewrights, deploymentpolicies], verbs: [get, list, watch]}
  - {apiGroups: [readiness.node.x-k8s.io], resources: [nodereadinessrules], verbs: [get, list, watch]}
  - {apiGroups: [""], resources: [nodes, pods, events], verbs: [get, list, watch]}
  - {apiGroups: [""], resources: [serviceaccounts], resourceNames: [nodeagent], verbs: [get]}
  - {apiGroups: [policy], resources: [poddisruptionbudgets], verbs: [get, list]}
  - {apiGroups: [apps], resources: [deployments, daemonsets, controllerrevisions], verbs: [get, list]}
  # why, for the pods of a dead node
  - {apiGroups: [batch], resources: [jobs], verbs: [get]}
  - {apiGroups: [""], resources: [persistentvolumeclaims], verbs: [get]}
  - {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [get, list]}
  # retry, rerun, reset and repairs resume
  - {apiGroups: [fettle.dev], resources: [operations], verbs: [create]}
  # pause --all, resume --all, repairs pause and repairs resume; the policy pause-only.fettle.dev rejects any other change
  - {apiGroups: [fettle.dev], resources: [fleetpolicies], verbs: [create, patch, pause]}
  - {apiGroups: [fettle.dev], resources: [repairpolicies], verbs: [patch, pause]}
  # reboot, hold, release, cancel and repairs approve
  - {apiGroups: [fettle.dev], resources: [maintenances], verbs: [create, update, patch, delete]}
  # silence
  - {apiGroups: [fettle.dev], resources: [silences], verbs: [create, update, patch, delete]}
  # release of a remembered fault without a quarantine
  - {apiGroups: [fettle.dev], resources: [hosts], verbs: [patch]}
---
# A user who can write these steps can run commands as root on every node.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: fettle-repair-author
  labels: {app.kubernetes.io/part-of: fettle}
rules:
  - {apiGroups: [fettle.dev], resources: [maintenances, repairpolicies], verbs: [get, list, watch, create, update, patch, delete]}
  - {apiGroups: [fettle.dev], resources: [maintenancesteps], resourceNames: [runPackage, restartUnits, external, replace, provider], verbs: [use]}
---
# A user who can patch a NodeWright can run commands as root on every node.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: fettle-operator
  labels: {app.kubernetes.io/part-of: fettle}
rules:
  - {apiGroups: [fettle.dev], resources: [hosts, hostworks, fleetpolicies, operations, maintenances, repairpolicies, silences], verbs: [get, list, watch]}
  - {apiGroups: [nodewright.nvidia.com], resources: [nodewrights, deploymentpolicies], verbs: [get, list, watch]}
  - {apiGroups: [readiness.node.x-k8s.io], resources: [nodereadinessrules], verbs: [get, list, watch]}
  - {apiGroups: [""], resources: [nodes, pods, events], verbs: [get, list, watch]}
  - {apiGroups: [""], resources: [serviceaccounts], resourceNames: [nodeagent], verbs: [get]}
  - {apiGroups: [policy], resources: [poddisruptionbudgets], verbs: [get, list]}
  - {apiGroups: [apps], resources: [deployments, daemonsets, controllerrevisions], verbs: [get, list]}
  # why, for the pods of a dead node
  - {apiGroups: [batch], resources: [jobs], verbs: [get]}
  - {apiGroups: [""], resources: [persistentvolumeclaims], verbs: [get]}
  - {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [get, list]}
  # retry, rerun, reset and repairs resume
  - {apiGroups: [fettle.dev], resources: [operations], verbs: [create]}
  # pause --all, resume --all, repairs pause and repairs resume; the policy pause-only.fettle.dev rejects any other change
  - {apiGroups: [fettle.dev], resources: [fleetpolicies], verbs: [create, patch, pause]}
  - {apiGroups: [fettle.dev], resources: [repairpolicies], verbs: [patch, pause]}
  # reboot, hold, release, cancel and repairs approve
  - {apiGroups: [fettle.dev], resources: [maintenances], verbs: [create, update, patch, delete]}
  # silence
  - {apiGroups: [fettle.dev], resources: [silences], verbs: [create, update, patch, delete]}
  # release of a remembered fault without a quarantine
  - {apiGroups: [fettle.dev], resources: [hosts], verbs: [patch]}
  # rollback, pause and disable
  - {apiGroups: [nodewright.nvidia.com], resources: [nodewrights], verbs: [patch]}
  # node ignore
  - {apiGroups: [""], resources: [nodes], verbs: [patch]}
---
# This part is a Role, because a ClusterRoleBinding would open the pods of every namespace.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: fettle-operator
  namespace: fettle-system
  labels: {app.kubernetes.io/part-of: fettle}
rules:
  # logs; a WebSocket starts with a get
  - {apiGroups: [""], resources: [pods/exec], verbs: [get, create]}
  # support-bundle
  - {apiGroups: [""], resources: [pods/log], verbs: [get]}
  # join
  - {apiGroups: [""], resources: [serviceaccounts/token], resourceNames: [nodeagent], verbs: [create]}
  - {apiGroups: [""], resources: [configmaps], resourceNames: [kube-root-ca.crt], verbs: [get]}
---
# RBAC cannot limit a write to one field. This policy does so for users who have the verb pause, which exists only in RBAC,
# and lack the verb update.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: pause-only.fettle.dev
  labels: {app.kubernetes.io/part-of: fettle}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - {apiGroups: [fettle.dev], apiVersions: ["*"], resources: [fleetpolicies, repairpolicies], operations: [CREATE, UPDATE]}
  matchConditions:
    - name: may-pause
      expression: authorizer.requestResource.check('pause').allowed()
    - name: may-not-update
      expression: "!authorizer.requestResource.check('update').allowed()"
  variables:
    - name: field
      expression: "request.resource.resource == 'fleetpolicies' ? 'pause' : 'paused'"
    - name: spec
      expression: dyn(object).?spec.orValue({})
    - name: oldSpec
      expression: "request.operation == 'CREATE' ? {} : dyn(oldObject).?spec.orValue({})"
    - name: oldMetadata
      expression: "request.operation == 'CREATE' ? {} : dyn(oldObject).metadata"
  validations:
    - expression: >-
        variables.spec.all(k, k == variables.field || k in variables.oldSpec && variables.spec[k] == variables.oldSpec[k])
        && variables.oldSpec.all(k, k == variables.field || k in variables.spec)
        && ['labels', 'annotations', 'finalizers', 'ownerReferences', 'generateName'].all(k, dyn(object).metadata[?k] == variables.oldMetadata[?k])
      reason: Forbidden
      messageExpression: >-
        'you may change only spec.' + variables.field + '; other changes require permission to update ' + request.resource.resource + '.fettle.dev'
---
# This policy limits users who have the verb release, which exists only in RBAC, and lack the verb update.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: release-only.fettle.dev
  labels: {app.kubernetes.io/part-of: fettle}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - {apiGroups: [fettle.dev], apiVersions: ["*"], resources: [maintenances], operations: [UPDATE]}
  matchConditions:
    - name: may-release
      expression: authorizer.requestResource.check('release').allowed()
    - name: may-not-update
      expression: "!authorizer.requestResource.check('update').allowed()"
  variables:
    - name: new
      expression: dyn(object)
    - name: old
      expression: dyn(oldObject)
    - name: changed
      expression: >-
        (variables.new.spec.map(k, k) + variables.old.spec.map(k, k)).filter(k, variables.new.spec[?k] != variables.old.spec[?k])
    # released-by.fettle.dev checks the values.
    - name: addedNames
      expression: >-
        variables.new.metadata.?annotations.orValue({}).filter(k,
          k.startsWith('released-by.fettle.dev/') && size(variables.changed) > 0 && !variables.old.metadata.?annotations[?k].hasValue())
  validations:
    # released and cancelled together skip the verification.
    - expression: >-
        variables.changed.all(k, k == 'releaseRequests' || k == 'released' && !variables.new.spec.?cancelled.orValue(false))
      reason: Forbidden
      message: you may only release a node with verification; to force, cancel or approve, ask someone with the role fettle-on-call
    # A release before that phase would cancel a hold.
    - expression: size(variables.changed) == 0 || variables.old.?status.?phase.orValue('') in ['OnHold', 'Quarantined']
      reason: Forbidden
      message: you may release only a Maintenance that is OnHold or Quarantined; wait for that, or ask someone with the role fettle-on-call
    # A lower number would withdraw a release, and the highest would prevent the next one.
    - expression: >-
        !('releaseRequests' in variables.changed)
        || variables.new.spec.?releaseRequests.orValue(0) == variables.old.?status.?failedReleases.orValue(0) + 1
      reason: Forbidden
      message: set spec.releaseRequests to status.failedReleases plus one, or use kubectl fettle release
    # An owner that does not exist would have the Maintenance deleted, which ends a quarantine without verification.
    - expression: >-
        ['labels', 'finalizers', 'ownerReferences', 'generateName'].all(k, variables.new.metadata[?k] == variables.old.metadata[?k])
        && [variables.new, variables.old].all(m, m.metadata.?annotations.orValue({}).all(k,
          k == 'fettle.dev/note' || k in variables.addedNames || variables.new.metadata.?annotations[?k] == variables.old.metadata.?annotations[?k]))
      reason: Forbidden
      message: you may change no metadata but the annotation fettle.dev/note, and your name with a release; other changes require permission to update maintenances.fettle.dev
---
# These annotations name the user of a release. A release needs none. A restore returns those of other users, together with the
# Maintenance or its record.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: released-by.fettle.dev
  labels: {app.kubernetes.io/part-of: fettle}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - {apiGroups: [fettle.dev], apiVersions: ["*"], resources: [maintenances, hosts], operations: [CREATE, UPDATE]}
  variables:
    - name: annotations
      expression: dyn(object).metadata.?annotations.orValue({})
    - name: before
      expression: "request.operation == 'CREATE' ? {} : dyn(oldObject).metadata.?annotations.orValue({})"
    - name: foreign
      expression: >-
        variables.annotations.filter(k, k.startsWith('released-by.fettle.dev/')
          && variables.annotations[?k] != variables.before[?k] && variables.annotations[k] != request.userInfo.username)
    - name: restores
      expression: request.operation == 'CREATE' || variables.annotations[?'fettle.dev/record'] != variables.before[?'fettle.dev/record']
  validations:
    - expression: >-
        size(variables.foreign) == 0
        || variables.restores && authorizer.group('fettle.dev').resource('noderecords').check('update').allowed()
      reason: Forbidden
      messageExpression: >-
        'the annotation ' + variables.foreign[0] + ' must have your own name, ' + request.userInfo.username + '; correct it or leave it out'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: pause-only.fettle.dev
  labels: {app.kubernetes.io/part-of: fettle}
spec:
  policyName: pause-only.fettle.dev
  validationActions: [Deny]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: release-only.fettle.dev
  labels: {app.kubernetes.io/part-of: fettle}
spec:
  policyName: release-only.fettle.dev
  validationActions: [Deny]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: released-by.fettle.dev
  labels: {app.kubernetes.io/part-of: fettle}
spec:
  policyName: released-by.fettle.dev
  validationActions: [Deny]
