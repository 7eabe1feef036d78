# Generated from deploy/chart by `make generate`. Do not edit.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - crds/fettle.dev_fleetpolicies.yaml
  - crds/fettle.dev_hosts.yaml
  - crds/fettle.dev_hostworks.yaml
  - crds/fettle.dev_maintenances.yaml
  - crds/fettle.dev_operations.yaml
  - crds/fettle.dev_repairpolicies.yaml
  - crds/readiness.node.x-k8s.io_nodereadinessrules.yaml
  - nodewright/nodewright.nvidia.com_deploymentpolicies.yaml
  - nodewright/nodewright.nvidia.com_nodewrights.yaml
  - daemonset/00-namespaces.yaml
  - daemonset/05-quota.yaml
  - daemonset/10-rights.yaml
  - daemonset/15-policies.yaml
  - daemonset/20-config.yaml
  - daemonset/30-daemonset.yaml
  - controller/10-rights.yaml
  - controller/12-priority.yaml
  - controller/15-objects.yaml
  - controller/16-policies.yaml
  - controller/20-deployment.yaml
  - controller/21-standby.yaml
  - controller/25-webhook.yaml
  - rollouts/fleetpolicy.yaml
  - rollouts/webhook.yaml
