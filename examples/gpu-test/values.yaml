# Helm values that publish the result of gpu-test. A degraded check taints no node.
agent:
  config:
    # Repeats the probe of weekly.yaml. The check steps of your other packages also run at this interval.
    work: {recheck: {interval: 10m}}
    checks:
      - {name: gpu-test, kind: file, path: /var/lib/gpu-test/result, content: ^passed, showFirstLine: true, reason: GPUTestNotPassed, severity: degraded, disabled: true}
      - {name: gpu-test-age, kind: file, path: /var/lib/gpu-test/result, maxAge: 168h, severity: degraded, disabled: true}
      - {name: gpu-test-due, kind: file, path: /run/gpu-test-due, state: absent, reason: GPUTestDue, dependsOn: [gpu-driver], severity: degraded, disabled: true}
    overlays:
      - name: gpu-test
        nodeSelector: nvidia.com/gpu.present=true
        checks:
          - {name: gpu-test, disabled: false}
          - {name: gpu-test-age, disabled: false}
          - {name: gpu-test-due, disabled: false}
