# Helm values for weekly.yaml. The agent reports that a test is due, but only where it can run one. A degraded check taints no node.
agent:
  config:
    checks:
      - {name: gpu-test-due, kind: gpu-test-schedule, every: 168h, severity: degraded}
    # A test that becomes due during a rollout is no fault of that rollout.
    work: {healthIgnore: [gpu-test-due]}
