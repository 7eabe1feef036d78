# The rules drop instance and pod, so that an alert stays the same when another replica leads.
groups:
  - name: fettle-repair
    interval: 30s
    rules:
      - alert: FettleRepairRuleHalted
        expr: |-
          max without (instance, pod, repair_rule) (fettle_repair_rule_halted) == 1
          unless on (repair_policy) fettle_repair_policy_state{state="DryRun"} == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: A repair rule is halted
          description: >-
            A rule of RepairPolicy {{ $labels.repair_policy }} has harmed nodes.
            Run: kubectl fettle repairs list
          runbook_url: https://github.com/fettle-dev/fettle/blob/main/docs/operations/runbooks.md#fettlerepairrulehalted
      - alert: FettleRequestsHalted
        expr: max without (instance, pod) (fettle_halted_requests) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Requested maintenance is halted
          description: >-
            {{ $value }} request(s) wait, because those with the same reason have harmed three nodes.
            Run: kubectl fettle status
          runbook_url: https://github.com/fettle-dev/fettle/blob/main/docs/operations/runbooks.md#fettlerequestshalted
      # One alert for each reason of requests. A halt has its own.
      - alert: FettleRequestsMissed
        expr: count without (node) (max without (instance, pod, cause) (fettle_missed_request{cause!="Halted"}))
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Requested maintenance has missed its date
          description: >-
            The request "{{ $labels.request }}" waits after its date, or has expired, on {{ $value }} node(s):
            {{ range $i, $s := printf "topk(10, fettle_missed_request{request=%q})" $labels.request | query | sortByLabel "node" }}{{ if $i }}, {{ end }}{{ $s.Labels.node }} ({{ $s.Labels.cause }}){{ end }}.
            Run: kubectl fettle status
          runbook_url: https://github.com/fettle-dev/fettle/blob/main/docs/operations/runbooks.md#fettlerequestsmissed
      # The delay covers that of a repair rule and the trial, so that an incident that ends in tickets notifies once.
      - alert: FettleRepairSharedCause
        expr: |-
          max without (instance, pod) (fettle_repair_shared_cause_nodes) > 0
          unless on (repair_policy, repair_rule) (
            fettle_repair_shared_cause_nodes <= fettle_repair_shared_cause_tickets and on () ALERTS{alertname="FettleTicket",serving=""}
          )
          unless on (repair_policy) fettle_repair_policy_state{state="DryRun"} == 1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: Several nodes got the same fault at once
          description: >-
            The fault of rule {{ $labels.repair_rule }} of RepairPolicy {{ $labels.repair_policy }} began on {{ $value }} nodes, and no repair has cured it.
            Run: kubectl fettle hosts --by reason
          runbook_url: https://github.com/fettle-dev/fettle/blob/main/docs/operations/runbooks.md#fettlerepairsharedcause
      - alert: FettleRepairPolicyInvalid
        expr: max without (instance, pod, state) (fettle_repair_policy_state{state="Invalid"}) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: A RepairPolicy is invalid
          description: >-
            RepairPolicy {{ $labels.repair_policy }} repairs no node.
            Run: kubectl describe repairpolicy {{ $labels.repair_policy }}
          runbook_url: https://github.com/fettle-dev/fettle/blob/main/docs/operations/runbooks.md#fettlerepairpolicyinvalid
      # In dry run, a storm stops nothing.
      - alert: FettleRepairStorm
        expr: |-
          max without (instance, pod) (fettle_repair_storm) == 1
          unless on (repair_policy) fettle_repair_policy_state{state="DryRun"} == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: One fault is on too many nodes
          description: >-
            A fault of rule {{ $labels.repair_rule }} of RepairPolicy {{ $labels.repair_policy }} is a storm. No job is evicted, and faulty nodes can take new jobs.
            Run: kubectl fettle hosts --by reason
          runbook_url: https://github.com/fettle-dev/fettle/blob/main/docs/operations/runbooks.md#fettlerepairstorm
      - alert: FettleNodesQuarantined
        expr: max without (instance, pod, phase) (fettle_maintenances{phase="Quarantined"}) > 0 unless on () ALERTS{alertname="FettleTicket",serving=""}
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Nodes are quarantined
          description: >-
            {{ $value }} node(s) stay cordoned until they are repaired and released.
            Run: kubectl fettle ticket
          runbook_url: https://github.com/fettle-dev/fettle/blob/main/docs/operations/runbooks.md#fettlenodesquarantined
      - alert: FettleRepairNeedsApproval
        expr: max without (instance, pod) (fettle_maintenances_waiting{reason=~"Approval|RolloutFailed|CordonedByOthers"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Repairs wait for approval
          description: >-
            {{ $value }} repair(s) wait for approval, with the reason {{ $labels.reason }}.
            Run: kubectl fettle repairs list
          runbook_url: https://github.com/fettle-dev/fettle/blob/main/docs/operations/runbooks.md#fettlerepairneedsapproval
      # Not stuck: a hold, a wait that is intended or has its own alert, and a queue that other Maintenances are working off. A
      # wait for the provider has a ticket after a day.
      - alert: FettleMaintenanceStuck
        expr: |-
          max without (instance, pod) (
            fettle_maintenance_phase_age_seconds{
              phase!~"OnHold|Quarantined",
              reason!~"Approval|RolloutFailed|CordonedByOthers|PolicyPaused|Halted|Storm|SharedCause|WindowClosed|MaintenanceOpen|NodeOnHold|NodeQuarantined|MaxActive|MaxPerHour|NonInterruptPodsRunning|FinishingJobs|AwaitsProvider"
            } > 7200
            unless (
              fettle_maintenance_phase_age_seconds{reason=~"BudgetSpent|OtherDomain|ControlPlaneBusy"}
              and on () (
                sum(fettle_maintenances{phase=~"Draining|Working|Verifying"}) > (sum(fettle_maintenances_waiting{reason="AwaitsProvider"}) or vector(0))
                or fettle_maintenance_phase_age_seconds{reason="FinishingJobs"}
              )
            )
            or (fettle_maintenance_phase_age_seconds{reason="AwaitsProvider"} > 86400 unless on () ALERTS{alertname="FettleTicket",serving=""})
          )
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: A Maintenance makes no progress
          description: >-
            A Maintenance has been in the phase {{ $labels.phase }} for {{ $value | humanizeDuration }}.
            Run: kubectl get maintenances
          runbook_url: https://github.com/fettle-dev/fettle/blob/main/docs/operations/runbooks.md#fettlemaintenancestuck
      # The rule drops the reason, because a change of reason does not end the wait. An incident has its own alert until a cure is known.
      - alert: FettleUrgentRepairWaiting
        expr: |-
          max without (instance, pod, reason) (
            fettle_urgent_repair_wait_seconds
            unless (fettle_urgent_repair_wait_seconds{reason="SharedCause"} and on () fettle_repair_shared_cause_nodes > 0)
          ) > 1800
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: A broken node is not being repaired
          description: >-
            An urgent repair has waited for {{ $value | humanizeDuration }}.
            Run: kubectl fettle repairs list
          runbook_url: https://github.com/fettle-dev/fettle/blob/main/docs/operations/runbooks.md#fettleurgentrepairwaiting
      - alert: FettleMaintenanceWaitsForProtectedPods
        expr: |-
          max without (instance, pod, phase, reason) (
            fettle_maintenance_phase_age_seconds{reason="NonInterruptPodsRunning"} > 43200
            or fettle_maintenance_phase_age_seconds{reason=~"FinishingJobs|Storm|SharedCause|TooManyOutOfService"} > 604800
          )
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Protected pods delay a Maintenance
          description: >-
            A Maintenance has waited for protected pods for {{ $value | humanizeDuration }}.
            Run: kubectl get maintenances
          runbook_url: https://github.com/fettle-dev/fettle/blob/main/docs/operations/runbooks.md#fettlemaintenancewaitsforprotectedpods
