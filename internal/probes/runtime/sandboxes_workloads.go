package runtime

import (
	"regexp"
	"slices"
	"strings"
	"time"
)

// areMany reports whether pods are of too many workloads to share a mistake.
func areMany(pods []podState) bool {
	var workloads [][]podState
	for _, pod := range pods {
		joined := []podState{pod}
		workloads = slices.DeleteFunc(workloads, func(others []podState) bool {
			isSame := slices.ContainsFunc(others, pod.sharesWorkload)
			if isSame {
				joined = append(joined, others...)
			}
			return isSame
		})
		workloads = append(workloads, joined)
	}
	return len(workloads) >= minWaitingWorkloads && len(firstOfEachNamespace(pods)) >= minWaitingNamespaces
}

// sameArrival is how far apart the pods of one job arrive.
const sameArrival = time.Minute

// sharesWorkload reports whether two pods may have one owner, which the host does not show. The roles in a job can have any names,
// but they follow the name of the job.
func (p podState) sharesWorkload(other podState) bool {
	job, _, _ := strings.Cut(p.name, "-")
	arrivedTogether := !p.hasRun && !other.hasRun && p.since.Sub(other.since).Abs() <= sameArrival
	return p.namespace == other.namespace && (p.workload == other.workload || arrivedTogether && strings.HasPrefix(other.name, job+"-"))
}

// maxGeneratedName is the length of a name whose prefix was cut to make room for generatedSuffix characters.
const maxGeneratedName, generatedSuffix = 63, 5

// replicaSuffix matches a name from its first part that distinguishes the pods of a workload: a number, a hash, a generated suffix,
// which has no vowels, or a role in a distributed job.
var replicaSuffix = regexp.MustCompile(`-(?:[^-]*\d[^-]*|[^-aeiou]+|master|workers?|launcher|head|driver|chief|leader|exec)(?:-.*)?$`)

// workloadOf returns what the names of a workload's pods have in common. In doubt, two pods count as one workload.
func workloadOf(pod string) string {
	if len(pod) == maxGeneratedName {
		pod = pod[:len(pod)-generatedSuffix]
	}
	return replicaSuffix.ReplaceAllString(pod, "")
}
