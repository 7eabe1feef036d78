{{ include "fettle.object" (dict "root" . "id" "repairPolicy" "comment" (list
  "Repairs faults of the hardware and of the container runtime. In the mode DryRun, it only counts the nodes that it would repair.")) }}
