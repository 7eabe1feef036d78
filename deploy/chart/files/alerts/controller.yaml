groups:
  - name: fettle-controller
    interval: 30s
    rules:
      - alert: FettleNoLeader
        expr: absent(fettle_controller_leading == 1)
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: No Fettle controller leads
          description: >-
            No scraped replica is the leader, so taints and rollouts are frozen.
            Run: kubectl fettle status
          runbook_url: https://github.com/fettle-dev/fettle/blob/main/docs/operations/runbooks.md#fettlenoleader
      - alert: FettleControllerUnreachable
        expr: up{job="fettle-controller"} == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: A Fettle controller cannot be scraped
          description: >-
            Prometheus cannot reach the pod {{ $labels.pod }} at {{ $labels.instance }}.
            Run: kubectl fettle status
          runbook_url: https://github.com/fettle-dev/fettle/blob/main/docs/operations/runbooks.md#fettlecontrollerunreachable
      - alert: FettleAPIErrors
        expr: sum without (instance, pod, verb, resource, result) (rate(fettle_api_requests_total{result=~"throttled|failed|unanswered"}[5m])) > 0.1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: API requests of the Fettle controller fail
          description: >-
            {{ $value | printf "%.1f" }} requests per second are throttled, fail or get no response, which delays taints and rollouts.
          runbook_url: https://github.com/fettle-dev/fettle/blob/main/docs/operations/runbooks.md#fettleapierrors
