apiVersion: v2
name: crds
description: The CRDs of fettle.dev, which Helm installs before it renders the policies
version: 0.0.0
