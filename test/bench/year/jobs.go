package year

import (
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/test/must"
)

const (
	shortestJob, longestJob = time.Hour, 48 * time.Hour
	// One in largeOneIn jobs runs on largeJobNodes nodes for largeJobTime.
	largeOneIn, largeJobNodes, largeJobTime = 200, 4, 14 * day
	// A job on a broken GPU exits after crashTime, or hangs for hangTime.
	crashTime, hangTime = time.Minute, 14 * day
	// schedulingTime is how soon an idle node gets a job.
	schedulingTime = 10 * time.Minute
)

var jobLabels = map[string]string{"job": "training"}

// job has a pod on each of its machines, and ends when it loses one.
type job struct {
	size     int
	machines []*machine
	end      time.Duration
	// broken is true once a broken GPU has stopped its progress.
	broken bool
}

// newJob draws a job. It takes the next nodes that become free.
func (m *machine) newJob() *job {
	if m.random.IntN(largeOneIn) == 0 {
		return m.r.submit(largeJobNodes, largeJobTime)
	}
	return m.r.submit(1, between(m.random, shortestJob, longestJob))
}

func (r *replay) submit(size int, length time.Duration) *job {
	j := &job{size: size}
	r.endAfter(j, length)
	return j
}

// endAfter sets or moves the end of a job.
func (r *replay) endAfter(j *job, delay time.Duration) {
	j.end = r.now() + delay
	r.at(j.end, func() {
		for _, m := range j.machines {
			if m.job == j && j.end == r.now() {
				m.change(func() { m.endJob(client.GracePeriodSeconds(0)) })
			}
		}
	})
}

func (j *job) needsNode(now time.Duration) bool {
	return j != nil && len(j.machines) < j.size && !j.broken && now < j.end
}

func (m *machine) takesJob() bool { return m.pod == nil && m.state.isOpen() && !m.off }

func (m *machine) runsSoundJob() bool { return m.job != nil && !m.job.broken }

// idleTime returns for how long no job has made progress on the node.
func (m *machine) idleTime() time.Duration { return m.r.now() - m.lastBusy }

func (m *machine) startJob() {
	m.scheduled = false
	if !m.takesJob() {
		return
	}
	if !m.r.lastJob.needsNode(m.r.now()) {
		m.r.lastJob = m.newJob()
	}
	m.job = m.r.lastJob
	m.job.machines = append(m.job.machines, m)
	m.pod = &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: metav1.NamespaceDefault, GenerateName: "job-" + m.name + "-", Labels: jobLabels,
			OwnerReferences: []metav1.OwnerReference{{APIVersion: "batch/v1", Kind: "Job", Name: "training", UID: "training", Controller: new(true)}},
		},
		Spec:   corev1.PodSpec{NodeName: m.name},
		Status: corev1.PodStatus{Phase: corev1.PodRunning},
	}
	must.NoError(m.r.t, m.r.Create(m.r.t.Context(), m.pod))
	m.state.hasJob = true
	m.lastCured = nil
	m.judgeNewJob()
	m.load()
	m.breakJob()
}

// breakJob makes the job crash or hang if a GPU of this node shows that it is broken.
func (m *machine) breakJob() {
	for _, f := range m.faults {
		if !m.runsSoundJob() || f.reasonAt(m.r.now()) == "" || !f.breaksJobs() {
			continue
		}
		for _, member := range m.job.machines {
			member.count()
			member.after(0, member.expectTickets)
		}
		m.job.broken = true
		if f.hangsJobs {
			m.r.logf("%s has a hung job", m.name)
			m.r.endAfter(m.job, hangTime)
		} else {
			m.r.endAfter(m.job, crashTime)
		}
	}
}

// endJob deletes the pod, if there is one. With a grace period, it remains for as long as its node is down.
func (m *machine) endJob(options ...client.DeleteOption) {
	if m.job != nil && m.job.size > 1 {
		m.availableSince = m.r.now()
		m.r.endAfter(m.job, 0)
	}
	m.job = nil
	m.state.hasJob = false
	if m.pod != nil {
		must.NoError(m.r.t, client.IgnoreNotFound(m.r.Delete(m.r.t.Context(), m.pod.DeepCopy(), options...)))
	}
}

// loseJob records that Fettle has evicted the job or rebooted its node.
func (m *machine) loseJob() {
	if m.runsSoundJob() && m.r.now() < m.job.end {
		m.r.score.ofLast(m.faults).jobsEvicted++
		m.miss("jobsEvicted", "lost a sound job")
	}
	m.endJob()
}
