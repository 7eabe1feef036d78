package storage

import "github.com/fettle-dev/fettle/internal/reasons"

// Reasons reported by the filesystem checks. A reason that several checks share has the same meaning in each.
const (
	ReadOnly        = "FilesystemReadOnly"
	SpaceExhausted  = "SpaceExhausted"
	SpaceLow        = "SpaceLow"
	InodesExhausted = "InodesExhausted"
	InodesLow       = "InodesLow"
	Unreadable      = "FilesystemUnreadable"
	Hung            = "MountHung"
	Frozen          = "MountFrozen"
	Missing         = "MountMissing"
	RemoteMissing   = "NetworkMountMissing"
	Unresponsive    = "FilesystemUnresponsive"
	Failing         = "MountFailing"
	NotWritable     = "MountNotWritable"
	NotCheckable    = "MountNotCheckable"
	WrongSource     = "MountSourceWrong"
	WrongFSType     = "MountFSTypeWrong"
	WrongOptions    = "MountOptionsWrong"
)

// Shared entries of the checks' reason tables. They are part of the public API.
var (
	readOnly   = reasons.Reason{Name: ReadOnly, Severity: reasons.Fatal, StaysOpen: reasons.AnyStorage, Description: "the filesystem has become read-only", Action: "search the kernel log for I/O errors; a filesystem that the kernel made read-only needs fsck or a new disk"}
	unreadable = reasons.Reason{Name: Unreadable, Severity: reasons.Unknown, Description: "the state of the filesystem could not be read", Action: "see the message"}
	hung       = reasons.Reason{Name: Hung, Severity: reasons.Fatal, StaysOpen: reasons.AnyStorage, Description: "statfs hangs on the filesystem", Diagnosis: "check that the server or device behind the mount responds", Remedy: reasons.Reboot("blocked processes cannot be killed, so force an unmount or reboot")}
	missing    = reasons.Reason{Name: Missing, Severity: reasons.Fatal, StaysOpen: reasons.AnyStorage, Description: "an expected filesystem is not mounted", Action: "find the cause in the journal of its mount unit; files written to the mount point in the meantime are on the parent filesystem"}

	remoteMissing = reasons.Reason{Name: RemoteMissing, External: true, Severity: reasons.Degraded, Description: "an expected filesystem that depends on a server is not mounted", Action: "check that the server is up and that its name resolves, then mount it; add a mount check if pods must not run without it"}
	unresponsive  = reasons.Reason{Name: Unresponsive, External: true, Severity: reasons.Degraded, Description: "statfs is slow on the filesystem, or its server does not respond", Action: "check the load and the health of the server or process behind the mount"}

	usageReasons = reasons.Table{
		{Name: SpaceExhausted, Severity: reasons.Fatal, StaysOpen: "the kubelet manages the space of its filesystems, and `node-storage` closes a node for its others", Description: "the filesystem has almost no free space", Action: "remove images, logs and dumps, or grow the filesystem"},
		{Name: InodesExhausted, Severity: reasons.Fatal, StaysOpen: "the kubelet manages the space of its filesystems, and `node-storage` closes a node for its others", Description: "the filesystem has almost no free inodes, so files cannot be created even if there is space", Action: "find the directory that contains a large number of small files"},
		{Name: SpaceLow, Severity: reasons.Degraded, Description: "the filesystem is low on free space", Action: "remove images, logs and dumps, or grow the filesystem, before it is full"},
		{Name: InodesLow, Severity: reasons.Degraded, Description: "the filesystem is low on free inodes", Action: "find the directory that contains a large number of small files"},
	}
)
