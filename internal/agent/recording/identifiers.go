package recording

// Kinds of identifiers that have no recognizable shape. Each is also part of its placeholders.
const (
	kindNode   = "node" // a name of the recorded host
	kindHost   = "host"
	kindSerial = "serial"
)

// identityFiles hold identifiers of the host. They are read only to find the identifiers elsewhere.
var identityFiles = []struct{ kind, path string }{
	{kindNode, "/etc/hostname"},
	{kindNode, "/proc/sys/kernel/hostname"},
	{kindSerial, "/sys/class/dmi/id/product_serial"},
	{kindSerial, "/sys/class/dmi/id/board_serial"},
	{kindSerial, "/sys/class/dmi/id/chassis_serial"},
}

// commonWords identify nothing. Some hosts have one as their name, but replacing it would change paths and messages
// that the checks match.
var commonWords = []string{
	"localhost", "localdomain", "none", "unknown", "failed", "error", "host", "node", "server", "linux", "kernel", "ubuntu", "debian", "gpu", "nvidia", "amdgpu",
	"neuron", "infiniband", "nfs", "lustre", "nvme", "dev", "sys", "proc", "pci", "device", "driver", "kubelet", "containerd", "docker",
	"net", "route", "roce", "rdma", "mlx5", "ethernet",
	"is", "has", "not", "with", "does", "returned", "reports", "requires", // they follow "server" in messages without a name
}

// attachedPrefixes can precede an identifier without a separator.
var attachedPrefixes = []string{"0x", "vol", "enx", "wlx", "ibx", "rocex", "MGC"}

// value is the group that captures a labeled identifier.
const value = `([[:alnum:]](?:[\w.-]*[[:alnum:]])?)`

// labels find identifiers by the text around them. A pattern applies to texts in lower case that contain its hint.
var labels = []struct{ kind, hint, pattern string }{
	{kindSerial, "serial", `serial(?:[ _-]?(?:number|num|no)\.?[ \t]*(?:[:=]|is )?|[ \t]*[:=])[ \t]*["']?` + value},
	{kindSerial, "serial ", `serial (\w*\d\w*)`},
	{kindSerial, "sn", `\bsn[:= ][ \t]*["']?` + value},
	{kindSerial, "s/n", `\bs/n[:= ][ \t]*["']?` + value},
	{kindSerial, "uid", `[gu]uid[:= \t]+(?:0x)?([[:xdigit:]]{12,})`},
	{kindSerial, "", `\b(?:ww(?:id|n|pn|nn)|pdi|sas_addr|eui|naa)[.:=( ]+(?:0x)?([[:xdigit:]]{12,})`},
	{kindSerial, "", `\b(?:i-|vol-?)([[:xdigit:]]{17})\b`},
	{kindSerial, "", `^(?:lvm|mpath)-` + value},
	{kindSerial, "x", `(?:\b|_)(?:en|wl|ib|roce)x([[:xdigit:]]{12,16})\b`},
	{kindSerial, "qn.", `\b[in]qn\.(\d{4}-\d\d\.[\w.:-]*[[:alnum:]])`},
	{kindNode, "name", `(?:host|node)[ _-]?name(?:(?: set| changed)? to |=|: )["'<]?` + value},
	{kindHost, "server ", `\b(?:nfs\w*|lockd|statd|rpc|rpcbind): +(?:v4 )?server ` + value},
	{kindHost, "server ", `\bnfsv[\d.]+ server ` + value},
	{kindHost, "server ", `\b(?:nfs\w*|lockd|rpc|cifs):.* (?:on|to|from|for|by) server ` + value},
	{kindHost, "monitor ", `lockd: cannot (?:un)?monitor ` + value},
	{kindHost, "host=", `,(?:mount|sysmgmtd)host=` + value},
	{kindHost, "@", `(?:mgc)?` + value + `@(?:tcp|o2ib|efa|kfi|gni)\d*\b`},
	{kindHost, `\\`, `\\\\` + value},
	{kindHost, "//", `[ :=]//` + value},
	{kindHost, ":/", `(?:^|\s)` + value + `:/(?:[^/]|$)`},
	{kindHost, ".", `\b((?:[[:alnum:]][[:alnum:]-]*\.){2,}(?:com|net|org|edu|gov|io|ai|cloud|internal|local|lan|corp))\b`},
	{kindHost, "ip-", `\b(ip(?:-\d{1,3}){4})\b`},
}

// Patterns of the identifiers that have a recognizable shape.
const (
	// hexShape matches UUIDs, also as systemd writes them in the names of pods' cgroups, MAC addresses, InfiniBand GUIDs
	// and GIDs, and the IDs of machines, containers and disks.
	hexShape = `[[:xdigit:]]{8}(?:[-_][[:xdigit:]]{4}){3}[-_][[:xdigit:]]{12}` +
		`|\b[[:xdigit:]]{2}(?::[[:xdigit:]]{2}){5,}\b` +
		`|\b[[:xdigit:]]{4}(?::[[:xdigit:]]{4}){3}(?:(?::[[:xdigit:]]{4}){4})?\b` +
		`|[[:xdigit:]]{32,}`
	// ipv4Shape and ipv6Shape match whole words that may be addresses.
	ipv4Shape = `\d+(?:\.\d+){3,}`
	ipv6Shape = `\b[[:xdigit:]]{4}(?:::?[[:xdigit:]]{1,4})+\b`
	// routesShape matches the start of /proc/net/route and /proc/net/ipv6_route.
	routesShape = `^(?:Iface\s+Destination\s|[[:xdigit:]]{32} [[:xdigit:]]{2} )`
	// commandLineShape matches the kernel's parameters, which can contain tokens.
	commandLineShape = `(?is)^((?:unknown )?(?:kernel )?command line(?: parameters)?:?) .*`
)
