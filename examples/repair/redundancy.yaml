# Closes a node that has lost a redundant fan or power supply, lets its jobs finish, and quarantines it. Add other reasons of
# lost redundancy as needed. PowerInputLost and BondDegraded also match a feed or a member that has never worked.
apiVersion: fettle.dev/v1alpha1
kind: RepairPolicy
metadata: {name: redundancy}
spec:
  nodeSelector: {}
  mode: Automatic
  quarantine: {drain: true, autoRelease: true}
  rules:
  - name: lost-redundancy
    when: [{reasons: [FanRedundancyLost, PowerRedundancyLost], for: 5m}]
    finishJobs: true
    steps: [{quarantine: {}}]
