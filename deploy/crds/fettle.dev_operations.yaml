---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
    controller-gen.kubebuilder.io/version: v0.23.0
  name: operations.fettle.dev
spec:
  group: fettle.dev
  names:
    categories:
    - fettle
    kind: Operation
    listKind: OperationList
    plural: operations
    singular: operation
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.action
      name: Action
      type: string
    - jsonPath: .spec.nodeWright
      name: NodeWright
      type: string
    - jsonPath: .spec.package
      name: Package
      type: string
    - jsonPath: .status.phase
      name: Phase
      type: string
    - jsonPath: .status.message
      name: Message
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          Operation is a one-time request about the work of a NodeWright, or to resume a RepairPolicy. If it has a generateName, it is
          deleted a day after it finishes.
        properties:
          apiVersion:
            description: |-
              APIVersion defines the versioned schema of this representation of an object.
              Servers should convert recognized schemas to the latest internal value, and
              may reject unrecognized values.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#resources
            type: string
          kind:
            description: |-
              Kind is a string value representing the REST resource this object represents.
              Servers may infer this from the endpoint the client submits requests to.
              Cannot be updated.
              In CamelCase.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#types-kinds
            type: string
          metadata:
            type: object
          spec:
            description: OperationSpec is the request. It is immutable.
            properties:
              action:
                description: |-
                  action is what to do. Rerun runs a stage and all later stages again. Retry retries a failed stage. Reset restarts all work on
                  the nodes. ResetBatches retries the failed nodes and restarts with the first batch, which resumes a halted rollout.
                  Resume resumes the halted rules of a RepairPolicy.
                enum:
                - Rerun
                - Retry
                - Reset
                - ResetBatches
                - Resume
                type: string
              currentConfig:
                description: |-
                  currentConfig, for Rerun and Retry, first activates a deferred change of the package's configMap. The configMap is
                  shared, so the change then rolls out to all nodes.
                type: boolean
              nodeWright:
                description: nodeWright is the name of the NodeWright, for every action
                  except Resume.
                maxLength: 253
                minLength: 1
                type: string
              nodes:
                description: nodes are node names. The default is all nodes that the
                  NodeWright selects.
                items:
                  maxLength: 253
                  type: string
                maxItems: 1000
                type: array
                x-kubernetes-list-type: set
              package:
                description: package is the name of the package, for Rerun and Retry.
                maxLength: 63
                minLength: 1
                type: string
              repairPolicy:
                description: repairPolicy is the name of the RepairPolicy, for Resume.
                maxLength: 253
                minLength: 1
                type: string
              stage:
                description: stage is the first stage to run again, for Rerun.
                enum:
                - apply
                - interrupt
                - post-interrupt
                - config
                - uninstall
                - uninstall-interrupt
                - upgrade
                type: string
                x-kubernetes-validations:
                - message: apply, config, interrupt and post-interrupt can be run
                    again, other stages cannot
                  rule: self in ['apply', 'config', 'interrupt', 'post-interrupt']
            required:
            - action
            type: object
            x-kubernetes-validations:
            - message: an Operation cannot be changed; create a new one
              rule: self == oldSelf
            - message: package is required for Rerun and Retry, and forbidden for
                other actions
              rule: self.action in ['Rerun', 'Retry'] == has(self.package)
            - message: stage is required for Rerun, and forbidden for other actions
              rule: (self.action == 'Rerun') == has(self.stage)
            - message: ResetBatches applies to all nodes and cannot select any
              rule: self.action != 'ResetBatches' || !has(self.nodes)
            - message: currentConfig is only for Rerun and Retry
              rule: self.action in ['Rerun', 'Retry'] || !has(self.currentConfig)
                || !self.currentConfig
            - message: repairPolicy is required for Resume, and forbidden for other
                actions
              rule: (self.action == 'Resume') == has(self.repairPolicy)
            - message: nodeWright is forbidden for Resume, and required for other
                actions
              rule: (self.action == 'Resume') != has(self.nodeWright)
            - message: Resume applies to all nodes and cannot select any
              rule: self.action != 'Resume' || !has(self.nodes)
          status:
            default:
              observedGeneration: -1
            description: OperationStatus is the result of the request.
            properties:
              bootIDs:
                additionalProperties:
                  type: string
                description: |-
                  bootIDs has the boot ID of each node that a requested reboot waits for, as of the request. A node that has rebooted since
                  is not rebooted again.
                type: object
              conditions:
                description: conditions has Reconciling while the Operation waits,
                  and Stalled if it has failed.
                items:
                  description: Condition contains details for one aspect of the current
                    state of this API Resource.
                  properties:
                    lastTransitionTime:
                      description: |-
                        lastTransitionTime is the last time the condition transitioned from one status to another.
                        This should be when the underlying condition changed.  If that is not known, then using the time when the API field changed is acceptable.
                      format: date-time
                      maxItems: 0
                      minItems: 1
                      pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                      type: string
                    message:
                      description: |-
                        message is a human readable message indicating details about the transition.
                        This may be an empty string.
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: |-
                        observedGeneration represents the .metadata.generation that the condition was set based upon.
                        For instance, if .metadata.generation is currently 12, but the .status.conditions[x].observedGeneration is 9, the condition is out of date
                        with respect to the current state of the instance.
                      format: int64
                      minimum: 0
                      type: integer
                    reason:
                      description: |-
                        reason contains a programmatic identifier indicating the reason for the condition's last transition.
                        Producers of specific condition types may define expected values and meanings for this field,
                        and whether the values are considered a guaranteed API.
                        The value should be a CamelCase string.
                        This field may not be empty.
                      maxLength: 1024
                      minLength: 1
                      pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      type: string
                    status:
                      description: status of the condition, one of True, False, Unknown.
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      description: type of condition in CamelCase or in foo.example.com/CamelCase.
                      maxLength: 316
                      pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                maxItems: 8
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              ended:
                description: ended is the time at which the Operation finished.
                format: date-time
                maxItems: 0
                minItems: 1
                pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                type: string
              message:
                description: message shows what the Operation waits for, how many
                  nodes received it, or why it failed.
                maxLength: 1024
                type: string
              observedGeneration:
                description: observedGeneration is the generation that this status
                  describes. It is -1 until the first report.
                format: int64
                type: integer
              phase:
                description: phase is Waiting until every node has received the request,
                  then Done. It is Failed if the request is invalid.
                enum:
                - Waiting
                - Done
                - Failed
                type: string
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources:
      status: {}
