---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
    controller-gen.kubebuilder.io/version: v0.23.0
    fettle.dev/schema: "1"
  name: deploymentpolicies.nodewright.nvidia.com
spec:
  group: nodewright.nvidia.com
  names:
    categories:
    - fettle
    kind: DeploymentPolicy
    listKind: DeploymentPolicyList
    plural: deploymentpolicies
    singular: deploymentpolicy
  scope: Cluster
  versions:
  - name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          DeploymentPolicy sets how the NodeWrights that refer to it are rolled out. It divides the nodes into compartments, each with
          a budget and a strategy.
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
            description: DeploymentPolicySpec has the compartments.
            properties:
              compartments:
                description: compartments are groups of nodes. A node that matches
                  several belongs to the one with the safest strategy.
                items:
                  description: Compartment is a group of nodes with its own budget
                    and strategy.
                  properties:
                    budget:
                      description: budget limits how many nodes are worked on at once.
                      properties:
                        count:
                          description: count is a number of nodes.
                          format: int32
                          maximum: 2147483647
                          minimum: 1
                          type: integer
                        percent:
                          description: percent is a percentage of the compartment's
                            nodes, rounded down, and at least one node.
                          format: int32
                          maximum: 100
                          minimum: 1
                          type: integer
                      type: object
                      x-kubernetes-validations:
                      - message: budget takes either percent or count
                        rule: has(self.percent) != has(self.count)
                    name:
                      description: name is the name of the compartment.
                      maxLength: 63
                      minLength: 1
                      type: string
                      x-kubernetes-validations:
                      - message: the name __default__ is reserved for the nodes that
                          no compartment selects
                        rule: self != '__default__'
                    selector:
                      description: selector selects the nodes by label.
                      properties:
                        matchExpressions:
                          description: matchExpressions is a list of label selector
                            requirements. The requirements are ANDed.
                          items:
                            description: |-
                              A label selector requirement is a selector that contains values, a key, and an operator that
                              relates the key and values.
                            properties:
                              key:
                                description: key is the label key that the selector
                                  applies to.
                                type: string
                              operator:
                                description: |-
                                  operator represents a key's relationship to a set of values.
                                  Valid operators are In, NotIn, Exists and DoesNotExist.
                                type: string
                              values:
                                description: |-
                                  values is an array of string values. If the operator is In or NotIn,
                                  the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                  the values array must be empty. This array is replaced during a strategic
                                  merge patch.
                                items:
                                  type: string
                                type: array
                                x-kubernetes-list-type: atomic
                            required:
                            - key
                            - operator
                            type: object
                          type: array
                          x-kubernetes-list-type: atomic
                        matchLabels:
                          additionalProperties:
                            type: string
                          description: |-
                            matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                            map is equivalent to an element of matchExpressions, whose key field is "key", the
                            operator is "In", and the values array contains only "value". The requirements are ANDed.
                          type: object
                      type: object
                      x-kubernetes-map-type: atomic
                    strategy:
                      description: strategy sets how batches grow. Without it, batches
                        are as large as the budget.
                      properties:
                        exponential:
                          description: exponential multiplies the size of each batch
                            by growthFactor.
                          properties:
                            batchThreshold:
                              default: 100
                              description: batchThreshold is the percentage of a batch's
                                nodes that have to succeed.
                              format: int32
                              maximum: 100
                              minimum: 1
                              type: integer
                            failureThreshold:
                              description: |-
                                failureThreshold is the number of consecutive failed batches that halts the rollout. Without it, three harmed nodes
                                of any 50 in a row halt it. Faults that begin after the return of their nodes always count that way.
                              format: int32
                              maximum: 2147483647
                              minimum: 1
                              type: integer
                            growthFactor:
                              default: 2
                              description: growthFactor is the factor by which each
                                batch grows.
                              format: int32
                              maximum: 2147483647
                              minimum: 2
                              type: integer
                            initialBatch:
                              default: 1
                              description: initialBatch is the size of the first batch.
                              format: int32
                              maximum: 2147483647
                              minimum: 1
                              type: integer
                            safetyLimit:
                              default: 50
                              description: safetyLimit is the progress, as a percentage
                                of the nodes, up to which a failed batch makes the
                                next one smaller.
                              format: int32
                              maximum: 100
                              minimum: 1
                              type: integer
                          type: object
                        fixed:
                          description: fixed keeps all batches the same size.
                          properties:
                            batchThreshold:
                              default: 100
                              description: batchThreshold is the percentage of a batch's
                                nodes that have to succeed.
                              format: int32
                              maximum: 100
                              minimum: 1
                              type: integer
                            failureThreshold:
                              description: |-
                                failureThreshold is the number of consecutive failed batches that halts the rollout. Without it, three harmed nodes
                                of any 50 in a row halt it. Faults that begin after the return of their nodes always count that way.
                              format: int32
                              maximum: 2147483647
                              minimum: 1
                              type: integer
                            initialBatch:
                              default: 1
                              description: initialBatch is the size of the first batch.
                              format: int32
                              maximum: 2147483647
                              minimum: 1
                              type: integer
                            safetyLimit:
                              default: 50
                              description: safetyLimit is the progress, as a percentage
                                of the nodes, up to which a failed batch makes the
                                next one smaller.
                              format: int32
                              maximum: 100
                              minimum: 1
                              type: integer
                          type: object
                        linear:
                          description: linear adds delta nodes to each batch.
                          properties:
                            batchThreshold:
                              default: 100
                              description: batchThreshold is the percentage of a batch's
                                nodes that have to succeed.
                              format: int32
                              maximum: 100
                              minimum: 1
                              type: integer
                            delta:
                              default: 1
                              description: delta is the number of nodes added to each
                                batch.
                              format: int32
                              maximum: 2147483647
                              minimum: 1
                              type: integer
                            failureThreshold:
                              description: |-
                                failureThreshold is the number of consecutive failed batches that halts the rollout. Without it, three harmed nodes
                                of any 50 in a row halt it. Faults that begin after the return of their nodes always count that way.
                              format: int32
                              maximum: 2147483647
                              minimum: 1
                              type: integer
                            initialBatch:
                              default: 1
                              description: initialBatch is the size of the first batch.
                              format: int32
                              maximum: 2147483647
                              minimum: 1
                              type: integer
                            safetyLimit:
                              default: 50
                              description: safetyLimit is the progress, as a percentage
                                of the nodes, up to which a failed batch makes the
                                next one smaller.
                              format: int32
                              maximum: 100
                              minimum: 1
                              type: integer
                          type: object
                      type: object
                      x-kubernetes-validations:
                      - message: strategy takes exactly one of fixed, linear and exponential
                        rule: '(has(self.fixed) ? 1 : 0) + (has(self.linear) ? 1 :
                          0) + (has(self.exponential) ? 1 : 0) == 1'
                  required:
                  - budget
                  - name
                  - selector
                  type: object
                maxItems: 64
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              default:
                description: default applies to the nodes that no compartment selects.
                properties:
                  budget:
                    description: budget limits how many nodes are worked on at once.
                    properties:
                      count:
                        description: count is a number of nodes.
                        format: int32
                        maximum: 2147483647
                        minimum: 1
                        type: integer
                      percent:
                        description: percent is a percentage of the compartment's
                          nodes, rounded down, and at least one node.
                        format: int32
                        maximum: 100
                        minimum: 1
                        type: integer
                    type: object
                    x-kubernetes-validations:
                    - message: budget takes either percent or count
                      rule: has(self.percent) != has(self.count)
                  strategy:
                    description: strategy sets how batches grow.
                    properties:
                      exponential:
                        description: exponential multiplies the size of each batch
                          by growthFactor.
                        properties:
                          batchThreshold:
                            default: 100
                            description: batchThreshold is the percentage of a batch's
                              nodes that have to succeed.
                            format: int32
                            maximum: 100
                            minimum: 1
                            type: integer
                          failureThreshold:
                            description: |-
                              failureThreshold is the number of consecutive failed batches that halts the rollout. Without it, three harmed nodes
                              of any 50 in a row halt it. Faults that begin after the return of their nodes always count that way.
                            format: int32
                            maximum: 2147483647
                            minimum: 1
                            type: integer
                          growthFactor:
                            default: 2
                            description: growthFactor is the factor by which each
                              batch grows.
                            format: int32
                            maximum: 2147483647
                            minimum: 2
                            type: integer
                          initialBatch:
                            default: 1
                            description: initialBatch is the size of the first batch.
                            format: int32
                            maximum: 2147483647
                            minimum: 1
                            type: integer
                          safetyLimit:
                            default: 50
                            description: safetyLimit is the progress, as a percentage
                              of the nodes, up to which a failed batch makes the next
                              one smaller.
                            format: int32
                            maximum: 100
                            minimum: 1
                            type: integer
                        type: object
                      fixed:
                        description: fixed keeps all batches the same size.
                        properties:
                          batchThreshold:
                            default: 100
                            description: batchThreshold is the percentage of a batch's
                              nodes that have to succeed.
                            format: int32
                            maximum: 100
                            minimum: 1
                            type: integer
                          failureThreshold:
                            description: |-
                              failureThreshold is the number of consecutive failed batches that halts the rollout. Without it, three harmed nodes
                              of any 50 in a row halt it. Faults that begin after the return of their nodes always count that way.
                            format: int32
                            maximum: 2147483647
                            minimum: 1
                            type: integer
                          initialBatch:
                            default: 1
                            description: initialBatch is the size of the first batch.
                            format: int32
                            maximum: 2147483647
                            minimum: 1
                            type: integer
                          safetyLimit:
                            default: 50
                            description: safetyLimit is the progress, as a percentage
                              of the nodes, up to which a failed batch makes the next
                              one smaller.
                            format: int32
                            maximum: 100
                            minimum: 1
                            type: integer
                        type: object
                      linear:
                        description: linear adds delta nodes to each batch.
                        properties:
                          batchThreshold:
                            default: 100
                            description: batchThreshold is the percentage of a batch's
                              nodes that have to succeed.
                            format: int32
                            maximum: 100
                            minimum: 1
                            type: integer
                          delta:
                            default: 1
                            description: delta is the number of nodes added to each
                              batch.
                            format: int32
                            maximum: 2147483647
                            minimum: 1
                            type: integer
                          failureThreshold:
                            description: |-
                              failureThreshold is the number of consecutive failed batches that halts the rollout. Without it, three harmed nodes
                              of any 50 in a row halt it. Faults that begin after the return of their nodes always count that way.
                            format: int32
                            maximum: 2147483647
                            minimum: 1
                            type: integer
                          initialBatch:
                            default: 1
                            description: initialBatch is the size of the first batch.
                            format: int32
                            maximum: 2147483647
                            minimum: 1
                            type: integer
                          safetyLimit:
                            default: 50
                            description: safetyLimit is the progress, as a percentage
                              of the nodes, up to which a failed batch makes the next
                              one smaller.
                            format: int32
                            maximum: 100
                            minimum: 1
                            type: integer
                        type: object
                    type: object
                    x-kubernetes-validations:
                    - message: strategy takes exactly one of fixed, linear and exponential
                      rule: '(has(self.fixed) ? 1 : 0) + (has(self.linear) ? 1 : 0)
                        + (has(self.exponential) ? 1 : 0) == 1'
                required:
                - budget
                - strategy
                type: object
              resetBatchStateOnCompletion:
                default: true
                description: resetBatchStateOnCompletion restarts with the first batch
                  after a rollout completes or a package version changes.
                type: boolean
            required:
            - default
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
