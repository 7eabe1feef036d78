# Helm values that test the GPUs after the hardware repairs of the shipped RepairPolicy, and before their quarantines end.
# They leave out service-part. A node whose fan has recovered would stay cordoned until it is empty, even if it cannot be tested.
repairPolicy:
  ruleOverrides:
    gpu-broken: &test
      verify:
        package:
          image: registry.example.com/gpu-test
          version: 1.2.0
          env:
            - {name: GPU_TEST_LEVEL, value: "3"}
            - {name: GPU_TEST_DRIVER_WAIT, value: "600"}
    gpu-reboot: *test
    gpu-driver: *test
    gpu-row-remap: *test
    service-reboot: *test
