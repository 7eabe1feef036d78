# These rules read the metrics of the agents. The scrape job adds the label node.
groups:
  - name: fettle-nodes
    interval: 30s
    rules:
      - alert: FettleNodeUnhealthy
        expr: fettle_condition_status{type="fettle.dev/Healthy",status="False"} == 1 unless on (node) ALERTS{alertname="FettleTicket",serving=""}
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: A node is unhealthy
          description: >-
            A check on node {{ $labels.node }} is fatal.
            Run: kubectl fettle why {{ $labels.node }}
          runbook_url: https://github.com/fettle-dev/fettle/blob/main/docs/operations/runbooks.md#fettlenodeunhealthy
      - alert: FettleCheckDegraded
        expr: fettle_check_status{status=~"degraded|unknown"} == 1 unless on (instance, check) fettle_check_dry_run == 1 unless on (node) ALERTS{alertname="FettleTicket",serving=""}
        for: 1h
        labels: {severity: info}
        annotations:
          summary: A check is degraded or has no result
          description: >-
            Check {{ $labels.check }} on node {{ $labels.node }} is {{ $labels.status }}.
            Run: kubectl fettle why {{ $labels.node }}
          runbook_url: https://github.com/fettle-dev/fettle/blob/main/docs/operations/runbooks.md#fettlecheckdegraded
      - alert: FettleAgentUnreachable
        expr: up{job="fettle-agent"} == 0 unless on (node) ALERTS{alertname="FettleTicket",serving=""}
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: A Fettle agent cannot be scraped
          description: >-
            Prometheus cannot reach the agent of node {{ $labels.node }} at {{ $labels.instance }}.
            Run: kubectl fettle why {{ $labels.node }}
          runbook_url: https://github.com/fettle-dev/fettle/blob/main/docs/operations/runbooks.md#fettleagentunreachable
      - alert: FettleAgentRestarting
        expr: changes(process_start_time_seconds{job="fettle-agent"}[30m]) > 3 unless on (node) ALERTS{alertname="FettleTicket",serving=""}
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: A Fettle agent keeps restarting
          description: >-
            The agent of node {{ $labels.node }} restarted {{ $value }} times in 30 minutes.
          runbook_url: https://github.com/fettle-dev/fettle/blob/main/docs/operations/runbooks.md#fettleagentrestarting
      - alert: FettleResultsNotPublished
        expr: (fettle_cluster_joined == 0 or fettle_lease_held == 0 or fettle_publish_current == 0) unless on (node) ALERTS{alertname="FettleTicket",serving=""}
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: A Fettle agent cannot publish its results
          description: >-
            The conditions of node {{ $labels.node }} may be out of date.
            Run: kubectl fettle why {{ $labels.node }}
          runbook_url: https://github.com/fettle-dev/fettle/blob/main/docs/operations/runbooks.md#fettleresultsnotpublished
      - alert: FettleCredentialFailing
        expr: fettle_credential_valid == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The credential of a Fettle agent fails
          description: >-
            The token of the agent of node {{ $labels.node }} is rejected or cannot be renewed.
          runbook_url: https://github.com/fettle-dev/fettle/blob/main/docs/operations/runbooks.md#fettlecredentialfailing
      - alert: FettleConfigNotApplied
        expr: fettle_config_valid == 0 or fettle_config_restart_needed == 1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: A Fettle agent uses older settings
          description: >-
            The configuration on node {{ $labels.node }} is invalid or needs a restart of the agent.
          runbook_url: https://github.com/fettle-dev/fettle/blob/main/docs/operations/runbooks.md#fettleconfignotapplied
      - alert: FettleHostWorkStopped
        expr: fettle_work_state{state=~"Blocked|StateLost"} == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: A node runs no packages
          description: >-
            Host work on node {{ $labels.node }} is in the state {{ $labels.state }}.
            Run: kubectl fettle why {{ $labels.node }}
          runbook_url: https://github.com/fettle-dev/fettle/blob/main/docs/operations/runbooks.md#fettlehostworkstopped
      - alert: FettlePackageDrift
        expr: fettle_work_package_drifted == 1
        for: 1h
        labels: {severity: info}
        annotations:
          summary: A node has drifted from a package
          description: >-
            Node {{ $labels.node }} no longer passes the check step of package {{ $labels.package }} of NodeWright {{ $labels.nodewright }}.
          runbook_url: https://github.com/fettle-dev/fettle/blob/main/docs/operations/runbooks.md#fettlepackagedrift
