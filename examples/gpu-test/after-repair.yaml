# after-repair-values.yaml as a patch, for the RepairPolicy of the plain manifests:
#   kubectl patch repairpolicy default --type=json --patch-file=after-repair.yaml
- {op: test, path: /spec/rules/0/name, value: gpu-broken}
- op: add
  path: /spec/rules/0/verify
  value:
    package:
      image: registry.example.com/gpu-test
      version: 1.2.0
      env:
        - {name: GPU_TEST_LEVEL, value: "3"}
        - {name: GPU_TEST_DRIVER_WAIT, value: "600"}
- {op: test, path: /spec/rules/1/name, value: gpu-reboot}
- {op: copy, from: /spec/rules/0/verify, path: /spec/rules/1/verify}
- {op: test, path: /spec/rules/2/name, value: gpu-driver}
- {op: copy, from: /spec/rules/0/verify, path: /spec/rules/2/verify}
- {op: test, path: /spec/rules/5/name, value: gpu-row-remap}
- {op: copy, from: /spec/rules/0/verify, path: /spec/rules/5/verify}
- {op: test, path: /spec/rules/6/name, value: service-reboot}
- {op: copy, from: /spec/rules/0/verify, path: /spec/rules/6/verify}
