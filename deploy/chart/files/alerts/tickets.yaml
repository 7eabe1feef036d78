# Other rules leave out the nodes that have a ticket, unless these are serving. They read ALERTS for that, so they cover these nodes if FettleTicket is disabled.
#
# Alertmanager resolves an alert after four minutes without a message. To outlast a restart of Prometheus, each group has a short
# interval, and each rule has a `for` of one minute, or else of at least ten: Prometheus restores the state only of those.
groups:
  - name: fettle-tickets
    interval: 15s
    rules:
      # The rule reads its own last result. An alert that fires keeps its labels while its ticket lasts. That of a serving node also
      # stays while a worse ticket replaces its own, and every alert stays while no leader reports the tickets.
      - alert: FettleTicket
        expr: |-
          max without (alertname, alertstate, severity) (
            (ALERTS{alertname="FettleTicket",alertstate="firing"} and on (node, ticket) fettle_ticket)
            or (ALERTS{alertname="FettleTicket",alertstate="firing",serving="true"} and on (node) fettle_ticket{serving=""})
            or (ALERTS{alertname="FettleTicket"} unless on () fettle_series_omitted)
          )
          or on (node, ticket) max without (instance, pod) (fettle_ticket)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: A node waits for a technician
          description: >-
            Node {{ $labels.node }} needs a person{{ with .Labels.rack }} with others of rack {{ . }}{{ end }}: {{ $labels.reason }}{{ with .Labels.part }} on {{ . }}{{ end }}.
            {{ with .Labels.action }}Action: {{ . }}. {{ end }}{{ if .Labels.serving }}Its jobs keep running. {{ end }}Ticket {{ .Labels.ticket }}.
            Run: kubectl fettle ticket {{ $labels.node }}
          runbook_url: https://github.com/fettle-dev/fettle/blob/main/docs/operations/runbooks.md#fettleticket
      - alert: FettleTicketsOmitted
        expr: max without (instance, pod, metric) (last_over_time(fettle_series_omitted{metric="fettle_ticket"}[5m])) > 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: There are too many tickets to alert on each
          description: >-
            The newest {{ $value }} ticket(s) have no alert.
            Run: kubectl fettle ticket
          runbook_url: https://github.com/fettle-dev/fettle/blob/main/docs/operations/runbooks.md#fettleticketsomitted
