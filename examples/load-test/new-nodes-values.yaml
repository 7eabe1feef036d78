# Helm values for new-nodes.yaml. On a node with the label, the condition fettle.dev/GPUsTested is False until its first load test.
newNodes:
  enabled: true
agent:
  config:
    checks:
      - {name: gpus-tested, kind: gpu-test-schedule, disabled: true}
    # Only the first matching overlay applies. If you have others for these nodes, add the check to them instead.
    overlays:
      - name: new-gpu-nodes
        nodeSelector: example.com/test-gpus=true
        checks: [{name: gpus-tested, disabled: false}]
    # A test that becomes due when a rollout has installed the driver is no fault of that rollout.
    work: {healthIgnore: [gpus-tested]}
