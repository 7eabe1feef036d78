apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication:
  x509: {clientCAFile: /etc/kubernetes/ca.crt}
cgroupDriver: systemd
# Nothing responds at this address. Without one, every pod gets a Warning event.
clusterDNS: [10.0.0.10]
# The cgroups, the swap space and the disk are the host's.
failCgroupV1: false
failSwapOn: false
imageGCHighThresholdPercent: 100
evictionHard: {nodefs.available: 100Mi, imagefs.available: 100Mi}
