# Helm values that run DCGM's level 3 before a node with a broken GPU returns from its quarantine. Add other rules by their names.
repairPolicy:
  ruleOverrides:
    gpu-broken:
      verify:
        package:
          image: registry.example.com/gpu-test
          version: 2.0.0
