# Built-in policy for the Xid codes of the NVIDIA driver. Codes that are not listed or have severity info do not affect
# the node's health; their messages remain in the kernel log. See https://docs.nvidia.com/deploy/xid-errors for the codes.
#
# A rule reports a fault when one device logs `count` messages in the `within` window. Without `within`, the fault lasts
# until the host reboots, the driver is reloaded, or Xid 154 reports that no recovery action is needed.
#
# For a GPU, `action: reset` is an estimate. If the driver reports a recovery action, that decides; see recovery.go
# and repeats.go.
#
# Editing any field of a rule, including `says`, resets the message counts that agents have stored for that rule.
rules:
- {codes: [13, 31, 69], severity: degraded, action: application, count: 10, within: 10m, says: a program uses the GPU wrongly again and again}
- {codes: [43, 45], severity: info, action: application, says: a program's work on the GPU was stopped}
- {codes: [46], severity: fatal, action: reset, says: the GPU stopped processing}
- {codes: [48], severity: fatal, action: reset, says: uncorrectable memory error}
- {codes: [54], severity: fatal, action: contact, says: auxiliary power is not connected}
- {codes: [61, 65, 81, 123], severity: degraded, action: contact, within: 24h, says: internal error of the GPU}
- {codes: [62], severity: fatal, action: reset, says: a microcontroller of the GPU halted}
- {codes: [63], severity: info, action: reset, says: a memory row is to be remapped}
- {codes: [64], severity: fatal, action: reset, says: remapping a memory row failed}
- {codes: [68], severity: info, action: application, says: exception of the video decoder}
- {codes: [74], severity: fatal, action: reset, count: 2, within: 10m, says: NVLink error again and again}
- {codes: [74], severity: degraded, action: reset, within: 1h, says: NVLink error}
- {codes: [78], severity: degraded, action: contact, within: 24h, says: a virtual GPU could not be started}
- {codes: [79], severity: fatal, action: reboot, says: the GPU fell off the bus}
- {codes: [92], severity: info, action: application, says: many memory errors that were corrected}
- {codes: [94], severity: degraded, action: application, within: 1h, says: a memory error that was contained}
- {codes: [95], severity: fatal, action: reset, says: a memory error that was not contained}
- {codes: [109], severity: degraded, action: reset, within: 1h, says: switching between programs timed out}
- {codes: [110], severity: fatal, action: reset, says: security fault}
- {codes: [119, 120], severity: fatal, action: reset, says: the GPU's system processor does not answer or failed}
- {codes: [121], severity: degraded, action: contact, within: 24h, says: error of the link between processor and GPU}
- {codes: [136], severity: fatal, action: reset, says: NVLink training failed}
- {codes: [137], severity: info, action: application, says: a program used NVLink without the right to}
- {codes: [140], severity: fatal, action: reset, says: memory error that was not recovered from}
- {codes: [142], severity: degraded, action: contact, within: 24h, says: error of the video encoder}
- {codes: [143], severity: fatal, action: reset, says: the GPU could not be initialised}
- {codes: [144, 145, 146, 147, 148, 149, 150], text: " Fatal ", severity: fatal, action: reset, says: fatal NVLink error}
- {codes: [144, 145, 146, 147, 148, 149, 150], severity: degraded, action: contact, within: 1h, says: NVLink error}
- {codes: [151], severity: fatal, action: reboot, says: the keys of confidential computing are used up}
- {codes: [152, 153], severity: info, action: contact, says: a notice}
# These texts also match other names of the same action number; see recoveryActions. The reason of an Xid 154 comes from
# gpu.ReasonOfRecovery.
- {codes: [154], text: (GPU Reset Required), severity: fatal, action: reset, says: the driver wants the GPU reset}
- {codes: [154], text: (Drain and Reset), severity: fatal, action: reset, says: the driver wants the GPU drained and reset}
- {codes: [154], text: (Node Reboot Required), severity: fatal, action: reboot, says: the driver wants the machine rebooted}
- {codes: [154], text: (Drain P2P), severity: degraded, action: reset, says: the driver wants traffic between GPUs ended}
- {codes: [155, 158], severity: fatal, action: reset, says: NVLink failed in its software or timed out}
- {codes: [163, 166, 167, 169, 172], severity: degraded, action: contact, within: 24h, says: internal error of the GPU}
- {codes: [171], severity: info, action: reset, says: details of a memory error}
# For NVSwitches, the driver marks most fatal errors in the message text, and missingMark marks the others.
- {switch: true, codes: [], text: ", Fatal", severity: fatal, action: reset, says: fatal error of an NVSwitch}
- {switch: true, codes: [], text: OVERT Threshold reached, severity: fatal, action: contact, says: an NVSwitch overheated and shut down}
- {switch: true, codes: [], text: WARN Threshold, severity: degraded, action: contact, within: 1h, says: an NVSwitch is too hot}
# The rules for 154 above are for known recovery actions. This one also covers those of newer drivers.
- {codes: [154], severity: degraded, action: reset, says: the driver requests a recovery action}
- {codes: [159], severity: fatal, action: reset, says: error of the interconnect between processor and GPU}
- {codes: [164, 165], severity: degraded, action: contact, within: 24h, says: the power smoothing circuit is worn}
- {codes: [168], severity: degraded, action: reset, says: the GPU has less memory than it should}
- {codes: [170, 173], severity: degraded, action: contact, within: 24h, says: internal error of the GPU}
- {codes: [], text: " Fatal ", severity: degraded, action: contact, within: 24h, says: fatal error with a code that has no rule}
# An application that accesses a peer wrongly, or whose peer exits, causes these. If the GPU needs a reset, Xid 154 follows.
- {codes: [145], text: RLW_RXPIPE, severity: degraded, action: application, count: 10, within: 10m, says: programs repeatedly fail to access other GPUs}
- {codes: [145], text: RLW_REMAP, severity: degraded, action: application, count: 10, within: 10m, says: programs repeatedly fail to access other GPUs}
- {codes: [145], text: RLW_SRC_TRACK, severity: degraded, action: application, count: 10, within: 10m, says: programs repeatedly fail to access other GPUs}
# missingMark adds this text to an SXid of unknown severity.
- {switch: true, codes: [], text: (Unmarked), severity: degraded, action: contact, within: 24h, says: error of an NVSwitch}
# From driver 595 on, this replaces 119 if the memory caused the timeout.
- {codes: [175], severity: fatal, action: reset, says: the GPU's system processor timed out because of its memory}
# Unlike a row, a bank that waits for remapping is not reported by gpu-memory.
- {codes: [177], severity: degraded, action: reset, says: a memory bank will be remapped at the next reset}
- {codes: [156], severity: degraded, action: reset, says: a spare will replace a processing unit at the next reset}
- {codes: [157], severity: degraded, action: replace, says: there is no spare for a faulty processing unit}
- {codes: [160], severity: degraded, action: reset, says: a spare will replace a memory channel or cache slice at the next reset}
- {codes: [161], severity: degraded, action: replace, says: there is no spare for a faulty memory channel or cache slice}
