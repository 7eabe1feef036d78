apiVersion: v1
kind: Node
metadata:
  name: left-behind
  finalizers: [example.com/never-removed]
