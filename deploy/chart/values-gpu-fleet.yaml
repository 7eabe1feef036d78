# Turns on taints, job protection and automatic repair. Review the dry run first; see docs/guides/gpu-fleet.md.

# Keep new pods off faulty nodes.
exampleRules:
  enabled: true

repairPolicy:
  spec:
    # With Approve, each repair waits for `kubectl fettle repairs approve`.
    mode: Automatic

# Let jobs finish before a drain, unless their node is broken. Rollouts then wait for unnamed jobs too;
# see docs/guides/schedulers.md.
fleetPolicy:
  spec:
    protectedPods:
      # Job, CronJob, JobSet and TrainJob
      - matchExpressions: [{key: batch.kubernetes.io/job-name, operator: Exists}]
      # PyTorchJob and other Kubeflow jobs. By default, MPIJobs and TFJobs leave pods running after they end.
      - matchExpressions:
          - {key: training.kubeflow.org/job-name, operator: Exists}
          - {key: training.kubeflow.org/operator-name, operator: NotIn, values: [mpi-operator, mpijob-controller, tfjob-controller]}
      # Volcano
      - matchExpressions: [{key: volcano.sh/job-name, operator: Exists}]
      # Slinky's workers, while they run Slurm jobs
      - matchLabels: {nodeset.slinky.slurm.net/pod-protect: "true"}
