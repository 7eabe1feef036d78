# Chart values that let the jobs of common schedulers finish before a drain; see docs/guides/schedulers.md.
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
