package reasons

import "strings"

const podSubject = "pod UID "

// PodSubject returns the subject of a fault that has stopped a pod for good, or "" for an empty UID. A host's cgroups show the UID of a
// pod, but not its name.
func PodSubject(uid string) string {
	if uid == "" {
		return ""
	}
	return podSubject + uid
}

// IsPodSubject reports whether a subject is a result of PodSubject.
func IsPodSubject(subject string) bool { return strings.HasPrefix(subject, podSubject) }
