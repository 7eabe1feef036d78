---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
    controller-gen.kubebuilder.io/version: v0.23.0
  name: silences.fettle.dev
spec:
  group: fettle.dev
  names:
    categories:
    - fettle
    kind: Silence
    listKind: SilenceList
    plural: silences
    singular: silence
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.reason
      name: Reason
      type: string
    - jsonPath: .spec.part
      name: Part
      type: string
    - jsonPath: .spec.nodeName
      name: Node
      type: string
    - jsonPath: .spec.expires
      name: Expires
      type: string
    - jsonPath: .spec.author
      name: Author
      type: string
    - jsonPath: .spec.comment
      name: Comment
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          Silence overrules a false alarm. Until it expires, the agents treat the fault as information, so it causes no taint, repair or
          alert. If it has a generateName, it is deleted a week after it expires.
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
            description: SilenceSpec selects the nodes and the fault.
            properties:
              author:
                description: author is who to ask about the silence. The plugin sets
                  it to your user name.
                maxLength: 256
                minLength: 1
                type: string
              check:
                description: check limits the silence to one check, for a reason that
                  several checks report.
                maxLength: 253
                type: string
              comment:
                description: comment explains why the fault is harmless.
                maxLength: 1024
                minLength: 1
                type: string
              expires:
                description: expires is when the fault counts again. An example is
                  "2036-12-23T00:00:00Z".
                format: date-time
                maxItems: 0
                minItems: 1
                pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                type: string
              nodeName:
                description: nodeName is the name of one node.
                maxLength: 253
                minLength: 1
                type: string
              nodeSelector:
                description: nodeSelector selects nodes by their labels, including
                  those that join later. {} selects all, and an invalid one none.
                properties:
                  matchExpressions:
                    description: matchExpressions is a list of label selector requirements.
                      The requirements are ANDed.
                    items:
                      description: |-
                        A label selector requirement is a selector that contains values, a key, and an operator that
                        relates the key and values.
                      properties:
                        key:
                          description: key is the label key that the selector applies
                            to.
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
              part:
                description: |-
                  part limits the silence to one part, such as FAN3, mlx5_2/1 or 0000:1b:00.0. Its case does not matter. A PCI address can be as
                  lspci, nvidia-smi or the kernel prints it. With the serial number of a GPU, an RDMA card or a disk, the silence follows that part.
                maxLength: 256
                minLength: 1
                type: string
              reason:
                description: |-
                  reason is the reason of the fault, such as FanFailed, or one of its codes, such as Xid119. A reason covers all of its codes.
                  FanFailed and PowerSupplyFailed also cover a failed part that is redundant. FanRedundancyLost and PowerRedundancyLost cover one
                  only together with part.
                maxLength: 63
                pattern: ^[A-Z][A-Za-z0-9]*$
                type: string
            required:
            - author
            - comment
            - expires
            - reason
            type: object
            x-kubernetes-validations:
            - message: 'set either nodeName or nodeSelector; nodeSelector: {} selects
                all nodes'
              rule: has(self.nodeName) != has(self.nodeSelector)
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources: {}
