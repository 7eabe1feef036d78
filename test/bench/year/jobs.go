package year

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

const (
	shortestJob, longestJob = time.Hour, 48 * time.Hour
	// schedulingTime is how soon an idle node gets a job.
	schedulingTime = time.Second
)

var jobLabels = map[string]string{"job": "training"}

func (m *machine) takesJob() bool { return m.pod == nil && m.state.isOpen() && !m.off }

func (m *machine) startJob() {
	if !m.takesJob() {
		return
	}
	m.pod = &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: metav1.NamespaceDefault, GenerateName: "job-" + m.name + "-", Labels: jobLabels,
			OwnerReferences: []metav1.OwnerReference{{APIVersion: "batch/v1", Kind: "Job", Name: "training", UID: "training", Controller: new(true)}},
		},
		Spec:   corev1.PodSpec{NodeName: m.name},
		Status: corev1.PodStatus{Phase: corev1.PodRunning},
	}
	m.r.must(m.r.Create(m.r.t.Context(), m.pod))
	m.state.hasJob = true
	m.runJob(m.pod)
}

// runJob runs one job. On an open node the next follows without a gap, so one pod stands for both.
func (m *machine) runJob(pod *corev1.Pod) {
	for _, f := range m.faults {
		replacementFailed := f.present && f.replaced
		if replacementFailed && f.isSeen() && !f.badReturn {
			f.badReturn = true
			m.r.score.of(f.faultType).badReturns++
			m.r.logf("%s MISS: takes a job after a failed replacement", m.name)
		}
	}
	m.after(between(m.random, shortestJob, longestJob), func() {
		switch {
		case m.pod != pod || !m.state.hasJob:
		case m.state.isOpen():
			m.runJob(pod)
		default:
			m.endJob(client.GracePeriodSeconds(0))
		}
	})
}

// endJob deletes the pod, if there is one. With a grace period, it remains for as long as its node is down.
func (m *machine) endJob(options ...client.DeleteOption) {
	m.state.hasJob = false
	if m.pod != nil {
		m.r.must(client.IgnoreNotFound(m.r.Delete(m.r.t.Context(), m.pod.DeepCopy(), options...)))
	}
}

// loseJob records that Fettle has evicted the job or rebooted its node.
func (m *machine) loseJob() {
	broken := slices.ContainsFunc(m.faults, func(f *fault) bool { return f.present && f.breaksJobs() })
	if m.state.hasJob && !broken {
		m.r.score.ofLast(m.faults).jobsEvicted++
		m.r.logf("%s MISS: loses its job, and is not broken", m.name)
	}
	m.endJob()
}
