# The rules drop instance and pod, so that an alert stays the same when another replica leads.
groups:
  - name: fettle-fleet
    interval: 30s
    rules:
      - alert: FettleAgentsSilent
        expr: |-
          sum without (state) (max without (instance, pod) (fettle_agents{state=~"Silent|Overdue"})) > 0
          unless max without (instance, pod) (
            sum without (state) (fettle_agents{state=~"Silent|Overdue"}) <= fettle_silent_agent_tickets and on () ALERTS{alertname="FettleTicket",serving=""}
          )
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Fettle agents stopped reporting
          description: >-
            The health of {{ $value }} node(s) is unknown.
            Run: kubectl fettle hosts --by reason
          runbook_url: https://github.com/fettle-dev/fettle/blob/main/docs/operations/runbooks.md#fettleagentssilent
      # An operator who overrides the fleet state knows about it.
      - alert: FettleFleetVerdictSuspended
        expr: max without (instance, pod) (fettle_fleet_verdict{verdict="Suspended"} == 1 unless ignoring (verdict) fettle_fleet_overridden == 1)
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: Too many Fettle agents stopped at once
          description: >-
            Nodes with a silent agent keep their last conditions, and rollouts disrupt no further node.
            Run: kubectl fettle status
          runbook_url: https://github.com/fettle-dev/fettle/blob/main/docs/operations/runbooks.md#fettlefleetverdictsuspended
      - alert: FettleFleetVerdictBlind
        expr: max without (instance, pod) (fettle_fleet_verdict{verdict="Blind"}) == 1
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: The Fettle controller cannot observe heartbeats
          description: >-
            Silent agents are not detected.
            Run: kubectl fettle status
          runbook_url: https://github.com/fettle-dev/fettle/blob/main/docs/operations/runbooks.md#fettlefleetverdictblind
      - alert: FettleRuleNotReady
        expr: max without (instance, pod) (fettle_rule_condition_status{type="Ready",status="False"}) == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: A readiness rule is not enforced
          description: >-
            The taints of rule {{ $labels.rule }} may be missing or out of date.
            Run: kubectl describe nodereadinessrule {{ $labels.rule }}
          runbook_url: https://github.com/fettle-dev/fettle/blob/main/docs/operations/runbooks.md#fettlerulenotready
      # A bootstrap-only rule always taints some nodes while new ones keep joining. The taint hardware-service stays for days
      # while a repair lets jobs finish, and repairs have their own alerts.
      - alert: FettleNodesTainted
        expr: |-
          max without (instance, pod) (
            fettle_rule_nodes{state="held"} > 0
            unless on (instance, rule) fettle_rule_info{dry_run="true"}
            unless on (instance, rule) rate(fettle_bootstrap_completed_total[10m]) > 0
            unless on (instance, rule) (
              fettle_rule_nodes{state="held"} <= ignoring (state) fettle_rule_tickets and on () ALERTS{alertname="FettleTicket",serving=""}
            )
            unless on (instance, rule) (
              fettle_rule_nodes{rule="hardware-service",state="held"}
              <= on (instance) group_left () sum by (instance) (fettle_repair_nodes{state=~"waiting|active|quarantined"})
            )
          )
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: A readiness rule keeps pods off nodes
          description: >-
            Rule {{ $labels.rule }} taints {{ $value }} node(s).
            Run: kubectl fettle hosts --by reason
          runbook_url: https://github.com/fettle-dev/fettle/blob/main/docs/operations/runbooks.md#fettlenodestainted
      - alert: FettleTaintLimitReached
        expr: max without (instance, pod) (fettle_rule_nodes{state="spared"} > 0 unless on (instance, rule) fettle_rule_info{dry_run="true"})
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: Failing nodes still get pods
          description: >-
            Rule {{ $labels.rule }} has reached its limit and leaves {{ $value }} failing node(s) untainted.
            Run: kubectl fettle hosts --by reason
          runbook_url: https://github.com/fettle-dev/fettle/blob/main/docs/operations/runbooks.md#fettletaintlimitreached
