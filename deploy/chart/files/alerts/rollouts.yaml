# The rules drop instance and pod, so that an alert stays the same when another replica leads.
groups:
  - name: fettle-rollouts
    interval: 30s
    rules:
      - alert: FettleRolloutHalted
        expr: max without (instance, pod) (nodewright_rollout_should_stop) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: A rollout is halted
          description: >-
            NodeWright {{ $labels.nodewright_name }} starts no further node in compartment {{ $labels.compartment_name }}.
            Run: kubectl fettle why nodewright/{{ $labels.nodewright_name }}
          runbook_url: https://github.com/fettle-dev/fettle/blob/main/docs/operations/runbooks.md#fettlerollouthalted
      # Not stalled: waiting while another rollout runs, waiting for a window, halted, or left with ignored nodes only. The
      # two-minute ranges bridge a change of leader, which would restart the hour.
      - alert: FettleRolloutStalled
        expr: |-
          max without (instance, pod, status) (
            max_over_time(nodewright_status{status=~"in_progress|erroring|blocked|unknown"}[2m]) == 1
            or (max_over_time(nodewright_status{status="waiting"}[2m]) == 1 unless on () nodewright_status{status="in_progress"} == 1)
          )
          unless on (nodewright_name) changes(nodewright_node_status_count{status="complete"}[5m]) > 0
          unless on (nodewright_name) max_over_time(nodewright_rollout_should_stop[2m]) == 1
          unless on (nodewright_name) (
            max_over_time(fettle_rollout_nodes_outside_window[2m]) > 0
            unless on (nodewright_name) nodewright_node_status_count{status="in_progress"} > 0
          )
          unless on (nodewright_name) max_over_time((
            (fettle_rollout_ignored_nodes > 0) == nodewright_node_target_count - ignoring (status) nodewright_node_status_count{status="complete"}
          )[2m:30s])
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: A rollout makes no progress
          description: >-
            NodeWright {{ $labels.nodewright_name }} has work left, and has completed no node for a long time.
            Run: kubectl fettle why nodewright/{{ $labels.nodewright_name }}
          runbook_url: https://github.com/fettle-dev/fettle/blob/main/docs/operations/runbooks.md#fettlerolloutstalled
      - alert: FettleRolloutNodesFailed
        expr: max without (instance, pod) (nodewright_node_status_count{status="erroring"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: A rollout has failed on nodes
          description: >-
            NodeWright {{ $labels.nodewright_name }} has failed on {{ $value }} node(s), which can stay cordoned.
            Run: kubectl fettle why nodewright/{{ $labels.nodewright_name }}
          runbook_url: https://github.com/fettle-dev/fettle/blob/main/docs/operations/runbooks.md#fettlerolloutnodesfailed
      # Waiting for protected pods has its own alert.
      - alert: FettleDrainBlocked
        expr: max without (instance, pod) (fettle_rollout_drains_blocked{reason!="NonInterruptPodsRunning"}) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: A rollout cannot drain nodes
          description: >-
            The drain of {{ $value }} node(s) is blocked, with the reason {{ $labels.reason }}.
            Run: kubectl fettle status
          runbook_url: https://github.com/fettle-dev/fettle/blob/main/docs/operations/runbooks.md#fettledrainblocked
      - alert: FettleRolloutWaitsForProtectedPods
        expr: max without (instance, pod, reason) (max_over_time(fettle_rollout_drains_blocked{reason="NonInterruptPodsRunning"}[2m])) > 0
        for: 12h
        labels: {severity: warning}
        annotations:
          summary: Protected pods delay a rollout
          description: >-
            {{ $value }} node(s) of rollouts wait for protected pods.
            Run: kubectl fettle status
          runbook_url: https://github.com/fettle-dev/fettle/blob/main/docs/operations/runbooks.md#fettlerolloutwaitsforprotectedpods
