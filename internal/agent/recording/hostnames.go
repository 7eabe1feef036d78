package recording

import (
	"path"
	"slices"
	"strings"
)

// countryNameShape matches a whole name of three or more labels, the last of which has two letters.
const countryNameShape = `\b((?:[[:alnum:]][[:alnum:]-]*\.){2,}[a-z]{2})\.?(?:[^\w.-]|$)`

// fileSuffixes look like country domains.
var fileSuffixes = []string{".so", ".ko", ".xz", ".gz", ".fw", ".sh", ".py", ".go", ".db"}

// isFileOrVersion reports whether a match of countryNameShape is a file's name, or a version such as 96.00.74.00.cf.
func isFileOrVersion(name string) bool {
	isText := func(label string) bool { return len(label) > 2 || strings.TrimFunc(label, isHexDigit) != "" }
	return slices.Contains(fileSuffixes, path.Ext(name)) || !slices.ContainsFunc(strings.Split(name, "."), isText)
}

// mountIn returns the mount in a line of mountinfo or mountstats, or empty strings for any other line.
func mountIn(line string) (fsType, source string) {
	fields := strings.Fields(line)
	if len(fields) < 8 {
		return "", ""
	}
	if fields[0] == "device" && fields[6] == "fstype" {
		return fields[7], fields[1]
	}
	if tail := fields[len(fields)-4:]; tail[0] == "-" && path.IsAbs(fields[4]) {
		return tail[1], tail[2]
	}
	return "", ""
}

// serversOf returns the servers in a mount's source. labels covers URLs and SMB shares.
func serversOf(fsType, source string) (servers []string) {
	list, _, hasPath := strings.Cut(source, "/")
	switch beforeColon, _, hasColon := strings.CutLast(list, ":"); {
	case strings.Contains(source, "://"):
		return nil
	case fsType == "wekafs" && hasPath:
	case !hasColon:
		return nil
	default:
		list = beforeColon
	}
	for name := range strings.FieldsFuncSeq(list, func(r rune) bool { return strings.ContainsRune(",:[]", r) }) {
		if fsType == "lustre" { // host@network
			name, _, _ = strings.Cut(name, "@")
		} else { // user@host
			name = name[strings.LastIndex(name, "@")+1:]
		}
		isPort := strings.Trim(name, "0123456789") == ""
		if !isPort && name != strings.TrimPrefix(fsType, "fuse.") { // checks match the type
			servers = append(servers, name)
		}
	}
	return servers
}
