# Cases for the rules in deploy/chart/files/alerts, by alert. TestAlertsFire runs them with `promtool test rules`.
#
#   series   has one value per minute, in promtool's notation: 1x9 is ten times 1, 0+2x3 is 0 2 4 6, and _x5 is a gap.
#   firesAt  is the first minute in which the alert fires. Without it, the alert must not fire in 100 minutes.
#   endsAt   is the minute in which it resolves, if that is tested. It must fire once, without a gap or a change of labels.
#   labels   are all labels of the alert, except those that the rule sets.

FettleNoLeader:
  - name: every replica follows
    series: {'fettle_controller_leading{instance="a"}': 1x9 0x90, 'fettle_controller_leading{instance="b"}': 0x100}
    firesAt: 20
  - name: every replica is gone
    series: {'fettle_controller_leading{instance="a"}': 1x9 stale}
    firesAt: 20
  - name: another replica takes over
    series: {'fettle_controller_leading{instance="a"}': 1x9 stale, 'fettle_controller_leading{instance="b"}': 0x11 1x90}
FettleControllerUnreachable:
  - name: a replica is down
    series: {'up{job="fettle-controller",instance="a",pod="p"}': 0x100}
    firesAt: 15
    labels: {job: fettle-controller, instance: a, pod: p}
  - name: a replica restarts, and another job is down
    series: {'up{job="fettle-controller",instance="a"}': 0x5 1x95, 'up{job="other"}': 0x100}
FettleAPIErrors:
  - name: errors of several kinds add up
    series:
      'fettle_api_requests_total{instance="a",verb="get",resource="nodes",result="failed"}': 0+4x100
      'fettle_api_requests_total{instance="a",verb="patch",resource="nodes",result="throttled"}': 0+4x100
    firesAt: 19
  - name: conflicts and rare errors
    series: {'fettle_api_requests_total{result="conflict"}': 0+600x100, 'fettle_api_requests_total{result="failed"}': 0+1x100}

FettleAgentsSilent:
  - name: only the first of two nodes has a ticket
    series:
      'fettle_ticket{node="a"}': 1x100
      'fettle_agents{instance="a",state="Silent"}': 1x49 2x50
      'fettle_silent_agent_tickets{instance="a"}': 1x100
    firesAt: 60
  - name: an agent is overdue and then marked, under two leaders
    series:
      'fettle_agents{instance="a",pod="a",state="Overdue"}': 1x4 stale
      'fettle_agents{instance="b",pod="b",state="Silent"}': _x5 1x95
    firesAt: 10
  - name: a short outage, and nodes that never had an agent
    series: {'fettle_agents{state="Silent"}': 2x8 0x92, 'fettle_agents{state="NeverReported"}': 3x100, 'fettle_agents{state="Alive"}': 9x100}
FettleFleetVerdictSuspended:
  - name: many agents stop
    series: {'fettle_fleet_verdict{instance="a",verdict="Suspended"}': 0x9 1x90, 'fettle_fleet_overridden{instance="a"}': 0x100}
    firesAt: 20
    labels: {verdict: Suspended}
  - name: an operator sets the verdict
    series: {'fettle_fleet_verdict{instance="a",verdict="Suspended"}': 1x100, 'fettle_fleet_overridden{instance="a"}': 1x100}
  - name: the verdict is Partial
    series: {'fettle_fleet_verdict{verdict="Suspended"}': 0x100, 'fettle_fleet_verdict{verdict="Partial"}': 1x100}
FettleFleetVerdictBlind:
  - name: the watch hangs
    series: {'fettle_fleet_verdict{instance="a",verdict="Blind"}': 1x100}
    firesAt: 10
    labels: {verdict: Blind}
  - name: the API server restarts
    series: {'fettle_fleet_verdict{verdict="Blind"}': 1x3 0x97, 'fettle_fleet_verdict{verdict="Normal"}': 0x3 1x97}
FettleRuleNotReady:
  - name: writes fail
    series: {'fettle_rule_condition_status{instance="a",rule="r",type="Ready",status="False"}': 1x100}
    firesAt: 10
    labels: {rule: r, type: Ready, status: "False"}
  - name: a rule is edited
    series:
      'fettle_rule_condition_status{rule="r",type="Ready",status="False"}': 1 0x100
      'fettle_rule_condition_status{rule="r",type="Ready",status="True"}': 0 1x100
FettleNodesTainted:
  - name: only the first of two nodes has a ticket
    series:
      'fettle_ticket{node="a"}': 1x100
      'fettle_rule_nodes{instance="a",rule="r",state="held"}': 1x49 2x50
      'fettle_rule_tickets{instance="a",rule="r"}': 1x100
    firesAt: 80
    labels: {rule: r, state: held}
  - name: a rule holds a node
    series: {'fettle_rule_nodes{instance="a",rule="r",state="held"}': 1x100, 'fettle_rule_info{instance="a",rule="r",dry_run="false"}': 1x100}
    firesAt: 30
    labels: {rule: r, state: held}
  - name: a new node never passes a bootstrap-only rule
    series: {'fettle_rule_nodes{instance="a",rule="r",state="held"}': 1x100, 'fettle_bootstrap_completed_total{instance="a",rule="r"}': 7x100}
    firesAt: 30
    labels: {rule: r, state: held}
  - name: repairs have the nodes that need service
    series:
      'fettle_rule_nodes{instance="a",rule="hardware-service",state="held"}': 2x100
      'fettle_repair_nodes{instance="a",state="active"}': 1x100
      'fettle_repair_nodes{instance="a",state="quarantined"}': 1x100
  - name: no repair has a node that needs service
    series: {'fettle_rule_nodes{instance="a",rule="hardware-service",state="held"}': 1x100, 'fettle_repair_nodes{instance="a",state="active"}': 0x100}
    firesAt: 30
    labels: {rule: hardware-service, state: held}
  - name: new nodes keep joining
    series: {'fettle_rule_nodes{instance="a",rule="r",state="held"}': 3x100, 'fettle_bootstrap_completed_total{instance="a",rule="r"}': 0+1x100}
  - name: the rule is in dry run
    series: {'fettle_rule_nodes{instance="a",rule="r",state="held"}': 1x100, 'fettle_rule_info{instance="a",rule="r",dry_run="true"}': 1x100}
FettleTaintLimitReached:
  - name: a rule spares nodes
    series: {'fettle_rule_nodes{instance="a",rule="r",state="spared"}': 2x100, 'fettle_rule_info{instance="a",rule="r",dry_run="false"}': 1x100}
    firesAt: 10
    labels: {rule: r, state: spared}
  - name: the rule is in dry run
    series: {'fettle_rule_nodes{instance="a",rule="r",state="spared"}': 2x100, 'fettle_rule_info{instance="a",rule="r",dry_run="true"}': 1x100}

FettleRolloutHalted:
  - name: one compartment is halted
    series:
      'nodewright_rollout_should_stop{instance="a",nodewright_name="w",compartment_name="gpu"}': 0x9 1x90
      'nodewright_rollout_should_stop{instance="a",nodewright_name="w",compartment_name="cpu"}': 0x100
    firesAt: 11
    labels: {nodewright_name: w, compartment_name: gpu}
  - name: no batch fails
    series: {'nodewright_rollout_should_stop{nodewright_name="w",compartment_name="gpu"}': 0x100}
FettleRolloutStalled:
  - name: nodes stop completing
    series:
      'nodewright_status{nodewright_name="w",status="in_progress"}': 1x100
      'nodewright_node_status_count{nodewright_name="w",status="complete"}': 0+1x10 10x90
    firesAt: 75
    labels: {nodewright_name: w}
  - name: the status and the leader change, with a gap
    series:
      'nodewright_status{instance="a",pod="a",nodewright_name="w",status="in_progress"}': 1x29 stale
      'nodewright_status{instance="b",pod="b",nodewright_name="w",status="blocked"}': _x31 1x70
    firesAt: 60
    labels: {nodewright_name: w}
  - name: it waits, and nothing else runs
    series: {'nodewright_status{nodewright_name="w",status="waiting"}': 1x100, 'nodewright_status{nodewright_name="v",status="in_progress"}': 0x100}
    firesAt: 60
    labels: {nodewright_name: w}
  - name: one node is ignored and another is blocked
    series:
      'nodewright_status{nodewright_name="w",status="blocked"}': 1x100
      'nodewright_node_target_count{nodewright_name="w"}': 10x100
      'nodewright_node_status_count{nodewright_name="w",status="complete"}': 8x100
      'fettle_rollout_ignored_nodes{nodewright_name="w"}': 1x100
    firesAt: 60
    labels: {nodewright_name: w}
  - name: only ignored nodes are left
    series:
      'nodewright_status{nodewright_name="w",status="blocked"}': 1x100
      'nodewright_node_target_count{nodewright_name="w"}': 10x100
      'nodewright_node_status_count{nodewright_name="w",status="complete"}': 8x100
      'fettle_rollout_ignored_nodes{nodewright_name="w"}': 2x100
  - name: it waits for a window
    series:
      'nodewright_status{nodewright_name="w",status="waiting"}': 1x100
      'nodewright_node_status_count{nodewright_name="w",status="in_progress"}': 0x100
      'fettle_rollout_nodes_outside_window{nodewright_name="w"}': 5x100
  - name: a node is stuck in its work after the window has closed
    series:
      'nodewright_status{nodewright_name="w",status="in_progress"}': 1x100
      'nodewright_node_status_count{nodewright_name="w",status="in_progress"}': 1x100
      'fettle_rollout_nodes_outside_window{nodewright_name="w"}': 5x100
    firesAt: 60
    labels: {nodewright_name: w}
  - name: it is slow
    series:
      'nodewright_status{nodewright_name="w",status="in_progress"}': 1x100
      'nodewright_node_status_count{nodewright_name="w",status="complete"}': 0x45 1x45 2x10
  - name: it waits for a rollout that makes progress
    series:
      'nodewright_status{nodewright_name="w",status="waiting"}': 1x100
      'nodewright_status{nodewright_name="v",status="in_progress"}': 1x100
      'nodewright_node_status_count{nodewright_name="v",status="complete"}': 0+1x100
  - name: it is halted, which has its own alert
    series: {'nodewright_status{nodewright_name="w",status="erroring"}': 1x100, 'nodewright_rollout_should_stop{nodewright_name="w",compartment_name="c"}': 1x100}
  - name: it is paused, disabled or complete
    series:
      'nodewright_status{nodewright_name="u",status="paused"}': 1x100
      'nodewright_status{nodewright_name="v",status="disabled"}': 1x100
      'nodewright_status{nodewright_name="w",status="complete"}': 1x100
      'nodewright_status{nodewright_name="w",status="in_progress"}': 0x100
FettleRolloutNodesFailed:
  - name: a node stays failed
    series: {'nodewright_node_status_count{instance="a",nodewright_name="w",status="erroring"}': 1x100}
    firesAt: 15
    labels: {nodewright_name: w, status: erroring}
  - name: a retry succeeds
    series: {'nodewright_node_status_count{nodewright_name="w",status="erroring"}': 1x9 0x90}
FettleDrainBlocked:
  - name: a PodDisruptionBudget allows no eviction
    series: {'fettle_rollout_drains_blocked{instance="a",reason="PodDisruptionBudgetDeadlock"}': 1x100}
    firesAt: 30
    labels: {reason: PodDisruptionBudgetDeadlock}
  - name: protected pods run, and another drain is slow
    series: {'fettle_rollout_drains_blocked{reason="NonInterruptPodsRunning"}': 1x100, 'fettle_rollout_drains_blocked{reason="PodDisruptionBudget"}': 1x20 stale}

FettleRepairPolicyInvalid:
  - name: it stays invalid
    series: {'fettle_repair_policy_state{repair_policy="p",state="Invalid"}': 1x100}
    firesAt: 15
    labels: {repair_policy: p}
  - name: it is corrected
    series: {'fettle_repair_policy_state{repair_policy="p",state="Invalid"}': 1x9 0x90}
FettleRepairRuleHalted:
  - name: two rules are halted
    series:
      'fettle_repair_rule_halted{repair_policy="p",repair_rule="a"}': 0x9 1x90
      'fettle_repair_rule_halted{repair_policy="p",repair_rule="b"}': 0x9 1x90
      'fettle_repair_policy_state{repair_policy="p",state="DryRun"}': 0x100
    firesAt: 11
    labels: {repair_policy: p}
  - name: the policy is in dry run
    series: {'fettle_repair_rule_halted{repair_policy="p",repair_rule="a"}': 1x100, 'fettle_repair_policy_state{repair_policy="p",state="DryRun"}': 1x100}
FettleRequestsHalted:
  - name: requests halt
    series: {'fettle_halted_requests{}': 0x9 47x90}
    firesAt: 11
  - name: none is halted
    series: {'fettle_halted_requests{}': 0x100}
FettleRequestsMissed:
  - name: two nodes wait for different things, and a leader changes
    series:
      'fettle_missed_request{instance="a",node="a",request="CVE-1",cause="WindowClosed"}': _x10 1x39 stale
      'fettle_missed_request{instance="b",node="a",request="CVE-1",cause="BudgetSpent"}': _x50 1x50
      'fettle_missed_request{instance="b",node="b",request="CVE-1",cause="Expired"}': _x50 1x50
    firesAt: 20
    labels: {request: CVE-1}
  - name: a halt has its own alert
    series: {'fettle_missed_request{node="a",request="CVE-1",cause="Halted"}': 1x100}
FettleRepairSharedCause:
  - name: only the first of two incidents has tickets
    series:
      'fettle_ticket{node="a"}': 1x100
      'fettle_repair_shared_cause_nodes{repair_policy="p",repair_rule="r"}': 3x49 6x50
      'fettle_repair_shared_cause_tickets{repair_policy="p",repair_rule="r"}': 3x100
    firesAt: 80
    labels: {repair_policy: p, repair_rule: r}
  - name: a switch fails
    series: {'fettle_repair_shared_cause_nodes{repair_policy="p",repair_rule="a"}': 16x100}
    firesAt: 30
    labels: {repair_policy: p, repair_rule: a}
  - name: the policy is in dry run
    series: {'fettle_repair_shared_cause_nodes{repair_policy="p",repair_rule="a"}': 16x100, 'fettle_repair_policy_state{repair_policy="p",state="DryRun"}': 1x100}
  - name: the nodes get their tickets after a trial of 25 minutes
    series: {'fettle_repair_shared_cause_nodes': 3x100, 'fettle_repair_shared_cause_tickets': _x25 3x75, 'fettle_ticket{node="a"}': _x25 1x75}
FettleRepairStorm:
  - name: one rule matches too many nodes
    series:
      'fettle_repair_storm{repair_policy="p",repair_rule="a"}': 1x100
      'fettle_repair_storm{repair_policy="p",repair_rule="b"}': 0x100
      'fettle_repair_policy_state{repair_policy="p",state="DryRun"}': 0x100
      'fettle_repair_policy_state{repair_policy="q",state="DryRun"}': 1x100
    firesAt: 10
    labels: {repair_policy: p, repair_rule: a}
  - name: the policy is in dry run
    series: {'fettle_repair_storm{repair_policy="p",repair_rule="a"}': 1x100, 'fettle_repair_policy_state{repair_policy="p",state="DryRun"}': 1x100}
FettleNodesQuarantined:
  - name: the node has a ticket
    series:
      'fettle_ticket{node="a"}': 1x100
      'fettle_maintenances{phase="Quarantined"}': 1x100
  - name: a repair fails
    series: {'fettle_maintenances{phase="Quarantined"}': 0x9 1x90}
    firesAt: 20
  - name: a node is on hold
    series: {'fettle_maintenances{phase="Quarantined"}': 0x100, 'fettle_maintenances{phase="OnHold"}': 1x100}
FettleRepairNeedsApproval:
  - name: the policy has the mode Approve
    series: {'fettle_maintenances_waiting{reason="Approval"}': 2x100}
    firesAt: 10
    labels: {reason: Approval}
  - name: a rollout has failed on the node
    series: {'fettle_maintenances_waiting{reason="RolloutFailed"}': 1x100}
    firesAt: 10
    labels: {reason: RolloutFailed}
  - name: it is approved at once, and waits for a window
    series: {'fettle_maintenances_waiting{reason="Approval"}': 1x2 stale, 'fettle_maintenances_waiting{reason="WindowClosed"}': _x3 1x97}
FettleUrgentRepairWaiting:
  - name: the reason changes during the wait
    series: {'fettle_urgent_repair_wait_seconds{reason="BudgetSpent"}': 30+60x32 stale, 'fettle_urgent_repair_wait_seconds{reason="MaxActive"}': _x33 2010+60x60}
    firesAt: 40
  - name: the fault has a shared cause
    series: {'fettle_urgent_repair_wait_seconds{reason="SharedCause"}': 2000+60x100, 'fettle_repair_shared_cause_nodes{repair_policy="p",repair_rule="r"}': 3x100}
  - name: a job stays on a broken node after the cure of its incident
    series: {'fettle_urgent_repair_wait_seconds{reason="SharedCause"}': 2000+60x100}
    firesAt: 10
  - name: the repair starts after 20 minutes
    series: {'fettle_urgent_repair_wait_seconds{reason="BudgetSpent"}': 0+60x20 stale}
FettleMaintenanceWaitsForProtectedPods:
  - name: a job runs for days
    series: {'fettle_maintenance_phase_age_seconds{phase="Draining",reason="NonInterruptPodsRunning"}': 43230+60x100}
    firesAt: 15
  - name: a repair lets a job finish for three days
    series: {'fettle_maintenance_phase_age_seconds{phase="Waiting",reason="FinishingJobs"}': 259200+60x100}
  - name: a repair waits for a pod that never ends
    series: {'fettle_maintenance_phase_age_seconds{phase="Waiting",reason="FinishingJobs"}': 604830+60x100}
    firesAt: 15
  - name: a pod never ends during an incident
    series: {'fettle_maintenance_phase_age_seconds{phase="Waiting",reason="SharedCause"}': 604830+60x100}
    firesAt: 15
  - name: a job runs for some hours
    series: {'fettle_maintenance_phase_age_seconds{phase="Draining",reason="NonInterruptPodsRunning"}': 7230+60x100}
FettleRolloutWaitsForProtectedPods:
  - name: a job outlasts a leader
    series:
      'fettle_rollout_drains_blocked{reason="NonInterruptPodsRunning",pod="a"}': 1x99 stale
      'fettle_rollout_drains_blocked{reason="NonInterruptPodsRunning",pod="b"}': _x101 1x700
    firesAt: 720
  - name: a job runs for an hour
    series: {'fettle_rollout_drains_blocked{reason="NonInterruptPodsRunning"}': 1x60 stale}
FettleMaintenanceStuck:
  - name: another controller never leaves its state, while other nodes make progress
    series: {'fettle_maintenance_phase_age_seconds{phase="Waiting",reason="OtherController"}': 7230+60x100, 'fettle_maintenances{phase="Working"}': 1x100}
    firesAt: 15
    labels: {phase: Waiting, reason: OtherController}
  - name: a drain does not finish
    series: {'fettle_maintenance_phase_age_seconds{phase="Draining",reason="PodDisruptionBudget"}': 6630+60x100, 'fettle_maintenances{phase="Draining"}': 1x100}
    firesAt: 25
    labels: {phase: Draining, reason: PodDisruptionBudget}
  - name: a repair lets a job finish
    series: {'fettle_maintenance_phase_age_seconds{phase="Waiting",reason="FinishingJobs"}': 259200+60x100}
  - name: a step waits without a reason
    series: {'fettle_maintenance_phase_age_seconds{phase="Working"}': 7230+60x100}
    firesAt: 15
    labels: {phase: Working}
  - name: unavailable nodes take the whole budget
    series: {'fettle_maintenance_phase_age_seconds{phase="Waiting",reason="BudgetSpent"}': 7230+60x100, 'fettle_maintenances{phase="Working"}': 0x100}
    firesAt: 15
    labels: {phase: Waiting, reason: BudgetSpent}
  - name: a repair that lets a job finish has the budget
    series:
      'fettle_maintenance_phase_age_seconds{phase="Waiting",reason="BudgetSpent"}': 7230+60x100
      'fettle_maintenance_phase_age_seconds{phase="Waiting",reason="FinishingJobs"}': 7230+60x100
  - name: a wait for the provider is not stuck, and moves no queue
    series:
      'fettle_maintenance_phase_age_seconds{phase="Working",reason="AwaitsProvider"}': 7230+60x100
      'fettle_maintenance_phase_age_seconds{phase="Waiting",reason="BudgetSpent"}': 7230+60x100
      'fettle_maintenances{phase="Working"}': 1x100
      'fettle_maintenances_waiting{reason="AwaitsProvider"}': 1x100
    firesAt: 15
    labels: {phase: Waiting, reason: BudgetSpent}
  - name: the provider takes over a day, and FettleTicket is disabled
    series: {'fettle_maintenance_phase_age_seconds{phase="Working",reason="AwaitsProvider"}': 85830+60x100}
    firesAt: 25
    labels: {phase: Working, reason: AwaitsProvider}
  - name: the provider takes over a day, and the node has a ticket
    series: {'fettle_maintenance_phase_age_seconds{phase="Working",reason="AwaitsProvider"}': 85830+60x100, 'fettle_ticket{node="a"}': _x11 1x90}
  - name: a long queue moves
    series: {'fettle_maintenance_phase_age_seconds{phase="Waiting",reason="BudgetSpent"}': 7230+60x100, 'fettle_maintenances{phase="Working"}': 1x40 0x3 1x60}
  - name: the waits are intended
    series:
      'fettle_maintenance_phase_age_seconds{phase="OnHold",reason="AwaitsRelease"}': 7230+60x100
      'fettle_maintenance_phase_age_seconds{phase="Quarantined"}': 7230+60x100
      'fettle_maintenance_phase_age_seconds{phase="Waiting",reason="WindowClosed"}': 7230+60x100
      'fettle_maintenance_phase_age_seconds{phase="Draining",reason="NonInterruptPodsRunning"}': 7230+60x100

FettleNodeUnhealthy:
  - name: the ticket of a serving node mutes nothing
    series:
      'fettle_ticket{node="a",serving="true"}': 1x100
      'fettle_condition_status{node="a",type="fettle.dev/Healthy",status="False"}': 0x29 1x70
    firesAt: 40
    labels: {node: a, type: fettle.dev/Healthy, status: "False"}
  - name: another node has a ticket
    series:
      'fettle_ticket{node="a"}': 1x100
      'fettle_condition_status{node="b",type="fettle.dev/Healthy",status="False"}': 1x100
    firesAt: 10
    labels: {node: b, type: fettle.dev/Healthy, status: "False"}
  - name: the node has a ticket
    series:
      'fettle_ticket{node="a"}': 1x100
      'fettle_condition_status{node="a",type="fettle.dev/Healthy",status="False"}': 1x100
  - name: one of two nodes fails
    series:
      'fettle_condition_status{node="a",type="fettle.dev/Healthy",status="False"}': 0x9 1x90
      'fettle_condition_status{node="a",type="fettle.dev/NetworkReady",status="False"}': 0x9 1x90
      'fettle_condition_status{node="b",type="fettle.dev/Healthy",status="False"}': 0x100
    firesAt: 20
    labels: {node: a, type: fettle.dev/Healthy, status: "False"}
  - name: the node recovers soon
    series: {'fettle_condition_status{node="a",type="fettle.dev/Healthy",status="False"}': 1x3 0x97}
FettleCheckDegraded:
  - name: the node has a ticket
    series:
      'fettle_ticket{node="a"}': 1x100
      'fettle_check_status{node="a",status="degraded"}': 1x100
  - name: a check stays degraded
    series: {'fettle_check_status{instance="i",node="a",check="c",status="degraded"}': 1x100, 'fettle_check_dry_run{instance="i",node="a",check="c"}': 0x100}
    firesAt: 60
    labels: {instance: i, node: a, check: c, status: degraded}
  - name: the check is in dry run
    series: {'fettle_check_status{instance="i",check="c",status="unknown"}': 1x100, 'fettle_check_dry_run{instance="i",check="c"}': 1x100}
FettleAgentUnreachable:
  - name: the node has a ticket
    series:
      'fettle_ticket{node="a"}': 1x100
      'up{node="a",job="fettle-agent"}': 0x100
  - name: the node is down
    series: {'up{job="fettle-agent",instance="i",node="a"}': 0x100}
    firesAt: 15
    labels: {job: fettle-agent, instance: i, node: a}
  - name: the node reboots
    series: {'up{job="fettle-agent",node="a"}': 0x12 1x88}
FettleAgentRestarting:
  - name: the node has a ticket
    series:
      'fettle_ticket{node="a"}': 1x100
      'process_start_time_seconds{node="a",job="fettle-agent"}': 0+60x100
  - name: the agent crashes every minute
    series: {'process_start_time_seconds{job="fettle-agent",node="a"}': 0+60x100}
    firesAt: 5
    labels: {job: fettle-agent, node: a}
  - name: two reboots, and another program that crashes
    series: {'process_start_time_seconds{job="fettle-agent",node="a"}': 0x9 1x9 2x80, 'process_start_time_seconds{job="other"}': 0+60x100}
FettleResultsNotPublished:
  - name: the node has a ticket
    series:
      'fettle_ticket{node="a"}': 1x100
      'fettle_cluster_joined{node="a"}': 0x100
  - name: several symptoms are one alert
    series: {'fettle_cluster_joined{node="a"}': 1x100, 'fettle_lease_held{node="a"}': 0x100, 'fettle_publish_current{node="a"}': 0x100}
    firesAt: 10
    labels: {node: a}
  - name: the agent starts
    series: {'fettle_cluster_joined{node="a"}': 0 1x100, 'fettle_lease_held{node="a"}': 0 0 1x100, 'fettle_publish_current{node="a"}': 0 0 1x100}
FettleCredentialFailing:
  - name: the token is rejected
    series: {'fettle_credential_valid{node="a"}': 0x100}
    firesAt: 15
    labels: {node: a}
  - name: one renewal fails
    series: {'fettle_credential_valid{node="a"}': 0x2 1x98}
FettleConfigNotApplied:
  - name: the file is invalid
    series: {'fettle_config_valid{node="a"}': 0x100, 'fettle_config_restart_needed{node="a"}': 0x100}
    firesAt: 30
    labels: {node: a}
  - name: nobody restarts the agent
    series: {'fettle_config_valid{node="a"}': 1x100, 'fettle_config_restart_needed{node="a"}': 1x100}
    firesAt: 30
    labels: {node: a}
  - name: the agent is restarted
    series: {'fettle_config_valid{node="a"}': 1x100, 'fettle_config_restart_needed{node="a"}': 1x9 0x90}
FettleHostWorkStopped:
  - name: the state is lost
    series: {'fettle_work_state{node="a",state="StateLost"}': 1x100}
    firesAt: 15
    labels: {node: a, state: StateLost}
  - name: host work is turned off
    series: {'fettle_work_state{node="a",state="Off"}': 1x100, 'fettle_work_state{node="a",state="Blocked"}': 0x100}
FettlePackageDrift:
  - name: a check step keeps failing
    series: {'fettle_work_package_drifted{node="a",nodewright="w",package="p"}': 1x100}
    firesAt: 60
    labels: {node: a, nodewright: w, package: p}
  - name: the package is applied again
    series: {'fettle_work_package_drifted{node="a",nodewright="w",package="p"}': 1x9 0x90}
FettleTicket:
  - name: the leader changes after half an hour without one, and the node returns later
    series:
      'fettle_ticket{instance="a",pod="a",node="gpu",reason="FanFailed",part="FAN3"}': 1x19 stale
      'fettle_series_omitted{instance="a"}': 0x19 stale
      'fettle_ticket{instance="b",pod="b",node="gpu",reason="FanFailed",part="FAN3"}': _x50 1x19 stale
      'fettle_series_omitted{instance="b"}': _x50 0x50
    firesAt: 10
    endsAt: 70
    labels: {node: gpu, reason: FanFailed, part: FAN3}
  - name: a gap neither delays the alert nor revives it
    series:
      'fettle_ticket{node="gpu",reason="FanFailed"}': 1x1 stale 1x16 stale
      'fettle_series_omitted': 0x1 stale 0x17 stale
    firesAt: 10
    endsAt: 20
    labels: {node: gpu, reason: FanFailed}
  - name: a dead node is quarantined later
    series:
      'fettle_ticket{node="gpu",reason="NotReady"}': 1x19 stale
      'fettle_ticket{node="gpu",reason="new mainboard"}': _x20 1x19 stale
      'fettle_series_omitted': 0x100
    firesAt: 10
    endsAt: 40
    labels: {node: gpu, reason: NotReady}
  - name: the fault turns out to be an incident before the alert fires
    series:
      'fettle_ticket{node="gpu",reason="XidFatal",ticket_group="gpu"}': 1x2 stale
      'fettle_ticket{node="gpu",reason="XidFatal",ticket_group="incident"}': _x3 1x16 stale
      'fettle_series_omitted': 0x100
    firesAt: 13
    endsAt: 20
    labels: {node: gpu, reason: XidFatal, ticket_group: incident}
  - name: a serving node has a worse ticket for a while
    series:
      'fettle_ticket{node="gpu",reason="FanRedundancyLost",ticket="a",serving="true"}': 1x19 stale _x7 1x11 stale
      'fettle_ticket{node="gpu",reason="XidFatal",ticket="b"}': _x20 1x7 stale
      'fettle_series_omitted': 0x100
    firesAt: 10
    endsAt: 40
    labels: {node: gpu, reason: FanRedundancyLost, ticket: a, serving: "true"}
  - name: a repaired ticket resolves although the node gets another
    series:
      'fettle_ticket{node="gpu",reason="XidFatal",ticket="b"}': 1x19 stale
      'fettle_ticket{node="gpu",reason="FanRedundancyLost",ticket="a",serving="true"}': _x20 1x4 stale
      'fettle_series_omitted': 0x100
    firesAt: 10
    endsAt: 20
    labels: {node: gpu, reason: XidFatal, ticket: b}
  - name: the node returns at once
    series: {'fettle_ticket{node="gpu"}': 1x2 stale, 'fettle_series_omitted': 0x100}
FettleTicketsOmitted:
  - name: the leader changes while there are too many tickets
    series: {'fettle_series_omitted{metric="fettle_ticket"}': 7x19 stale _ 7x17 0x60}
    firesAt: 10
    endsAt: 40
  - name: only faults are omitted
    series: {'fettle_series_omitted{metric="fettle_ticket"}': 0x100, 'fettle_series_omitted{metric="fettle_open_fault"}': 7x100}
