# These policies restrict each agent to the node that its token names. The token is bound to a pod (DaemonSet) or to a Node
# (systemd unit), and a token without a node is rejected. The policies apply only to the agent's ServiceAccount and fail
# closed. Reads do not pass admission, so an agent can read the objects of other nodes; see docs/operations/security.md.
#
# In its Node's status, an agent may change only its own condition types and metadata.managedFields. This also covers fields
# that later versions of Kubernetes add.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: nodeagent-nodes.fettle.dev
  labels: {{ include "fettle.labels" (list $ "nodeagent") }}
  {{- include "fettle.keepWithAgentAccount" $ }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], resources: [nodes/status], operations: [UPDATE]}
  matchConditions:
    - name: written-by-an-agent
      expression: request.userInfo.username == 'system:serviceaccount:fettle-system:nodeagent'
  variables:
    # Prefixes of the condition types that agents may publish. nodeagent-hosts.fettle.dev has the same list.
    - name: prefixes
      expression: "['fettle.dev/'{{ range .Values.agent.conditionPrefixes }}, '{{ . }}'{{ end }}]"
    - name: node
      expression: request.userInfo.?extra[?'authentication.kubernetes.io/node-name'].orValue([''])[0]
    - name: changed
      expression: >-
        dyn(object).filter(k, !(k in ['metadata', 'status']) && (!(k in dyn(oldObject)) || dyn(object)[k] != dyn(oldObject)[k]))
    - name: changedMetadata
      expression: >-
        dyn(object.metadata).filter(k, k != 'managedFields' && (!(k in dyn(oldObject.metadata)) || dyn(object.metadata)[k] != dyn(oldObject.metadata)[k]))
        + dyn(oldObject.metadata).filter(k, k != 'managedFields' && !(k in dyn(object.metadata)))
    - name: changedStatus
      expression: >-
        dyn(object.status).filter(k, k != 'conditions' && (!(k in dyn(oldObject.status)) || dyn(object.status)[k] != dyn(oldObject.status)[k]))
        + dyn(oldObject.status).filter(k, k != 'conditions' && !(k in dyn(object.status)))
    - name: foreign
      expression: object.status.?conditions.orValue([]).filter(c, !variables.prefixes.exists(p, c.type.startsWith(p)))
    - name: foreignBefore
      expression: oldObject.status.?conditions.orValue([]).filter(c, !variables.prefixes.exists(p, c.type.startsWith(p)))
    - name: changedConditions
      expression: >-
        variables.foreign.filter(c, !(c in variables.foreignBefore)).map(c, c.type)
        + variables.foreignBefore.filter(c, !(c in variables.foreign) && !variables.foreign.exists(f, f.type == c.type)).map(c, c.type)
  validations:
    - expression: variables.node != ''
      reason: Forbidden
      message: the agent's token names no node; use one that is bound to the agent's pod or to its Node
    - expression: object.metadata.name == variables.node
      reason: Forbidden
      messageExpression: "'the agent of node ' + variables.node + ' may not write to node ' + object.metadata.name"
    - expression: size(variables.changed) == 0
      reason: Forbidden
      messageExpression: "'an agent can only change its own node conditions; changed: ' + variables.changed.join(', ')"
    - expression: size(variables.changedMetadata) == 0
      reason: Forbidden
      messageExpression: "'an agent can only change its own node conditions; changed in metadata: ' + variables.changedMetadata.join(', ')"
    - expression: size(variables.changedStatus) == 0
      reason: Forbidden
      messageExpression: "'an agent can only change its own node conditions; changed in status: ' + variables.changedStatus.join(', ')"
    - expression: size(variables.changedConditions) == 0 && size(variables.foreign) == size(variables.foreignBefore)
      reason: Forbidden
      messageExpression: >-
        'an agent may change conditions whose type starts with ' + variables.prefixes.join(' or ')
        + ' but no other conditions; changed: ' + variables.changedConditions.join(', ')
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: nodeagent-nodes.fettle.dev
  labels: {{ include "fettle.labels" (list $ "nodeagent") }}
  {{- include "fettle.keepWithAgentAccount" $ }}
spec:
  policyName: nodeagent-nodes.fettle.dev
  validationActions: [Deny]
---
# An agent may write only the status of its own Host. The controller sets the condition types listed there to Unknown when
# the agent stops reporting, so they must be types that the agent may write itself. The plugin trusts status.workloads.
{{- /* It compares the node's name but not its UID: after a Node is recreated, a pod's token has the old UID until it is renewed. */}}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: nodeagent-hosts.fettle.dev
  labels: {{ include "fettle.labels" (list $ "nodeagent") }}
  {{- include "fettle.keepWithAgentAccount" $ }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - {apiGroups: [fettle.dev], apiVersions: [v1alpha1], resources: [hosts/status], operations: [UPDATE]}
  matchConditions:
    - name: written-by-an-agent
      expression: request.userInfo.username == 'system:serviceaccount:fettle-system:nodeagent'
  variables:
    # The same as in nodeagent-nodes.fettle.dev.
    - name: prefixes
      expression: "['fettle.dev/'{{ range .Values.agent.conditionPrefixes }}, '{{ . }}'{{ end }}]"
    - name: foreign
      expression: object.?status.?conditionTypes.orValue([]).filter(t, !variables.prefixes.exists(p, t.startsWith(p)))
    - name: node
      expression: request.userInfo.?extra[?'authentication.kubernetes.io/node-name'].orValue([''])[0]
  validations:
    - expression: variables.node != ''
      reason: Forbidden
      message: the agent's token names no node; use one that is bound to the agent's pod or to its Node
    - expression: object.metadata.name == variables.node
      reason: Forbidden
      messageExpression: "'the agent of node ' + variables.node + ' may not write to host ' + object.metadata.name"
    - expression: object.?status.?workloads.orValue([]) == oldObject.?status.?workloads.orValue([])
      reason: Forbidden
      message: an agent may not change status.workloads, which the controller writes
    - expression: size(variables.foreign) == 0
      reason: Forbidden
      messageExpression: >-
        'an agent can only list condition types that start with ' + variables.prefixes.join(' or ')
        + '; listed: ' + variables.foreign.join(', ')
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: nodeagent-hosts.fettle.dev
  labels: {{ include "fettle.labels" (list $ "nodeagent") }}
  {{- include "fettle.keepWithAgentAccount" $ }}
spec:
  policyName: nodeagent-hosts.fettle.dev
  validationActions: [Deny]
---
# An agent may write only the status of its own HostWork, because that status decides whether a rollout continues.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: nodeagent-hostworks.fettle.dev
  labels: {{ include "fettle.labels" (list $ "nodeagent") }}
  {{- include "fettle.keepWithAgentAccount" $ }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - {apiGroups: [fettle.dev], apiVersions: [v1alpha1], resources: [hostworks/status], operations: [UPDATE]}
  matchConditions:
    - name: written-by-an-agent
      expression: request.userInfo.username == 'system:serviceaccount:fettle-system:nodeagent'
  variables:
    - name: node
      expression: request.userInfo.?extra[?'authentication.kubernetes.io/node-name'].orValue([''])[0]
  validations:
    - expression: variables.node != ''
      reason: Forbidden
      message: the agent's token names no node; use one that is bound to the agent's pod or to its Node
    - expression: object.metadata.name == variables.node
      reason: Forbidden
      messageExpression: "'the agent of node ' + variables.node + ' may not write to hostwork ' + object.metadata.name"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: nodeagent-hostworks.fettle.dev
  labels: {{ include "fettle.labels" (list $ "nodeagent") }}
  {{- include "fettle.keepWithAgentAccount" $ }}
spec:
  policyName: nodeagent-hostworks.fettle.dev
  validationActions: [Deny]
---
# An agent may write only its own Lease, for at most one hour. The controller caches every Lease, so their size is limited.
# Labels and annotations that other clients added may remain.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: nodeagent-leases.fettle.dev
  labels: {{ include "fettle.labels" (list $ "nodeagent") }}
  {{- include "fettle.keepWithAgentAccount" $ }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - {apiGroups: [coordination.k8s.io], apiVersions: [v1], resources: [leases], operations: [CREATE, UPDATE, DELETE]}
  matchConditions:
    - name: written-by-an-agent
      expression: request.userInfo.username == 'system:serviceaccount:fettle-system:nodeagent'
  variables:
    - name: node
      expression: request.userInfo.?extra[?'authentication.kubernetes.io/node-name'].orValue([''])[0]
    - name: lease
      expression: "request.operation == 'DELETE' ? oldObject.metadata.name : object.metadata.name"
    - name: annotations
      expression: "request.operation == 'DELETE' ? {} : object.metadata.?annotations.orValue({})"
    - name: annotationsBefore
      expression: "request.operation == 'UPDATE' ? oldObject.metadata.?annotations.orValue({}) : {}"
    - name: labels
      expression: "request.operation == 'DELETE' ? {} : object.metadata.?labels.orValue({})"
    - name: labelsBefore
      expression: "request.operation == 'UPDATE' ? oldObject.metadata.?labels.orValue({}) : {}"
  validations:
    - expression: variables.node != ''
      reason: Forbidden
      message: the agent's token names no node; use one that is bound to the agent's pod or to its Node
    - expression: request.namespace == 'fettle-node-lease' && variables.lease == variables.node
      reason: Forbidden
      messageExpression: "'the agent of node ' + variables.node + ' may not write lease ' + request.namespace + '/' + variables.lease"
    - expression: request.operation == 'DELETE' || object.spec.?leaseDurationSeconds.orValue(1) <= 3600
      reason: Forbidden
      message: the leaseDurationSeconds of an agent's Lease must be at most 3600
    - expression: >-
        request.operation == 'DELETE' || size(object.spec.?holderIdentity.orValue('')) <= 512 && size(object.spec.?preferredHolder.orValue('')) <= 512
        && size(object.spec.?strategy.orValue('')) <= 64
      reason: Forbidden
      message: the holderIdentity and preferredHolder of an agent's Lease must have at most 512 characters, and its strategy at most 64
    - expression: >-
        variables.annotations.all(k, k in variables.annotationsBefore && variables.annotationsBefore[k] == variables.annotations[k]
        || k == 'fettle.dev/heartbeat-interval' && size(variables.annotations[k]) <= 64)
        && variables.labels.all(k, k in variables.labelsBefore && variables.labelsBefore[k] == variables.labels[k])
      reason: Forbidden
      message: an agent can only set the annotation fettle.dev/heartbeat-interval (at most 64 characters) on its Lease, and cannot set labels
    - expression: >-
        request.operation == 'DELETE'
        || object.metadata.?finalizers.orValue([]).all(f, request.operation == 'UPDATE' && f in oldObject.metadata.?finalizers.orValue([]))
        && object.metadata.?ownerReferences.orValue([]).all(o, request.operation == 'UPDATE' && o in oldObject.metadata.?ownerReferences.orValue([])
        || o.apiVersion == 'v1' && o.kind == 'Node' && o.name == variables.node && size(o.uid) <= 64)
      reason: Forbidden
      message: an agent can only set its own Node as the owner of its Lease, and cannot add finalizers
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: nodeagent-leases.fettle.dev
  labels: {{ include "fettle.labels" (list $ "nodeagent") }}
  {{- include "fettle.keepWithAgentAccount" $ }}
spec:
  policyName: nodeagent-leases.fettle.dev
  validationActions: [Deny]
---
# An agent may write events only about its own Node and Host. The two API groups name the same fields differently.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: nodeagent-events.fettle.dev
  labels: {{ include "fettle.labels" (list $ "nodeagent") }}
  {{- include "fettle.keepWithAgentAccount" $ }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - {apiGroups: ["", events.k8s.io], apiVersions: [v1], resources: [events], operations: [CREATE, UPDATE]}
  matchConditions:
    - name: written-by-an-agent
      expression: request.userInfo.username == 'system:serviceaccount:fettle-system:nodeagent'
  variables:
    - name: node
      expression: request.userInfo.?extra[?'authentication.kubernetes.io/node-name'].orValue([''])[0]
    # The object of the event, before and after an update.
    - name: about
      expression: >-
        ([dyn(object)] + (request.operation == 'UPDATE' ? [dyn(oldObject)] : []))
        .map(e, 'regarding' in e ? e['regarding'] : e['involvedObject'])
  validations:
    - expression: variables.node != ''
      reason: Forbidden
      message: the agent's token names no node; use one that is bound to the agent's pod or to its Node
    - expression: >-
        variables.about.all(o, o.?kind.orValue('') in ['Node', 'Host'] && o.?name.orValue('') == variables.node)
      reason: Forbidden
      messageExpression: >-
        'the agent of node ' + variables.node + ' may not write events about '
        + variables.about.map(o, o.?kind.orValue('nothing') + ' ' + o.?name.orValue('')).join(' and ')
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: nodeagent-events.fettle.dev
  labels: {{ include "fettle.labels" (list $ "nodeagent") }}
  {{- include "fettle.keepWithAgentAccount" $ }}
spec:
  policyName: nodeagent-events.fettle.dev
  validationActions: [Deny]
---
# An agent may exchange a token that is bound to its Node for another such token. It may not exchange a pod's token, or a
# stolen one could outlive its pod.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: nodeagent-tokens.fettle.dev
  labels: {{ include "fettle.labels" (list $ "nodeagent") }}
  {{- include "fettle.keepWithAgentAccount" $ }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], resources: [serviceaccounts/token], operations: [CREATE]}
  matchConditions:
    - name: written-by-an-agent
      expression: request.userInfo.username == 'system:serviceaccount:fettle-system:nodeagent'
  variables:
    # The longest lifetime of a renewed token in seconds (30 days). An agent that was off for longer needs a new token from an
    # administrator.
    - name: longest
      expression: "2592000"
    # The allowed audiences; empty allows any. The API server fills in its own audiences before admission, so list its
    # --api-audiences here to exclude others.
    - name: audiences
      expression: {{ .Values.agent.tokenAudiences | default list | toJson | quote }}
    - name: node
      expression: request.userInfo.?extra[?'authentication.kubernetes.io/node-name'].orValue([''])[0]
    - name: nodeUID
      expression: request.userInfo.?extra[?'authentication.kubernetes.io/node-uid'].orValue([''])[0]
    - name: spec
      expression: dyn(object).spec
    - name: bound
      expression: variables.spec.?boundObjectRef.orValue({})
  validations:
    - expression: variables.node != ''
      reason: Forbidden
      message: the agent's token names no node; use one that is bound to the agent's pod or to its Node
    - expression: "!request.userInfo.?extra[?'authentication.kubernetes.io/pod-name'].hasValue()"
      reason: Forbidden
      message: a pod's token cannot be exchanged for another; the kubelet renews it
    - expression: request.namespace == 'fettle-system' && request.name == 'nodeagent'
      reason: Forbidden
      messageExpression: "'an agent may not get tokens of ServiceAccount ' + request.namespace + '/' + request.name"
    - expression: >-
        variables.bound.?kind.orValue('') == 'Node' && variables.bound.?name.orValue('') == variables.node
        && variables.nodeUID != '' && variables.bound.?uid.orValue('') == variables.nodeUID
      reason: Forbidden
      messageExpression: >-
        'the agent of node ' + variables.node + ' may only get tokens that are bound to that Node and its UID '
        + variables.nodeUID + '; requested: ' + variables.bound.?kind.orValue('none') + ' '
        + variables.bound.?name.orValue('') + ' ' + variables.bound.?uid.orValue('')
    - expression: variables.spec.expirationSeconds <= variables.longest
      reason: Forbidden
      messageExpression: "'an agent can only get tokens with a lifetime of at most ' + string(variables.longest) + ' seconds'"
    - expression: size(variables.audiences) == 0 || variables.spec.audiences.all(a, a in variables.audiences)
      reason: Forbidden
      messageExpression: "'an agent may not get tokens for the audiences ' + variables.spec.audiences.join(', ')"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: nodeagent-tokens.fettle.dev
  labels: {{ include "fettle.labels" (list $ "nodeagent") }}
  {{- include "fettle.keepWithAgentAccount" $ }}
spec:
  policyName: nodeagent-tokens.fettle.dev
  validationActions: [Deny]
