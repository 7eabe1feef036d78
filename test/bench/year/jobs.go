package year

import (
	"slices"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/test/must"
)

// job has a pod on each of its seats, and ends when it loses one.
type job struct {
	seats             []*seat
	start, end        time.Duration
	large, unselected bool
	// workload names the owner of its pods. A job that starts again keeps it.
	workload string
	// broken is true once a fault has stopped its progress, and hung once people can see that.
	broken, hung bool
	// slow is true while one of its seats has a fault that slows it.
	slow bool
}

// group is the nodes that run large jobs together.
type group struct {
	*timetable
	job *job
}

// seat is a node's GPUs, or a share of them, and runs one job at a time.
type seat struct {
	m         *machine
	index     int
	timetable *timetable

	job *job
	// scheduled is true while the start of a job is on the agenda.
	scheduled bool
	// pod is that of the job. It outlasts the job while it terminates.
	pod *corev1.Pod
	// named is true once the kubelet names the pod.
	named bool
}

// seatsOf returns the number of seats of a node, which counts across all fleets. The first shared group is the third.
func seatsOf(node int) int {
	if node/groupSize%sharedOneIn == 2 {
		return sharedSeats
	}
	return 1
}

// share is the seat's part of its node.
func (s *seat) share() float64 { return 1 / float64(len(s.m.seats)) }

func (s *seat) has(f *fault) bool { return f.seat() == s.index }

func (s *seat) takesJob() bool { return s.pod == nil && s.m.state.isOpen() && !s.m.off }

func (s *seat) runsSoundJob() bool { return s.job != nil && !s.job.broken }

func (m *machine) runsSoundJob() bool { return slices.ContainsFunc(m.seats, (*seat).runsSoundJob) }

// idleTime returns for how long no job has made progress on the node.
func (m *machine) idleTime() time.Duration { return m.r.now() - m.lastBusy }

// nextJob returns the job that the timetables have for the seat now. A lost job starts again, on the nodes that are left.
func (s *seat) nextJob() *job {
	r, g := s.m.r, s.m.group
	own := s.timetable.next(r.now())
	if g == nil {
		return r.submit(own)
	}
	large := g.next(r.now())
	if r.now() < large.from {
		own.to = min(own.to, large.from)
		return r.submit(own)
	}
	if g.job == nil || g.job.broken || g.job.end <= r.now() {
		g.job = r.submit(large)
		g.job.large = true
	}
	return g.job
}

func (r *replay) submit(b booking) *job {
	j := &job{start: r.now(), unselected: b.unselected, workload: b.workload}
	r.endAt(j, b.to)
	return j
}

// endAt sets or moves the end of a job.
func (r *replay) endAt(j *job, end time.Duration) {
	j.end = end
	r.at(end, func() {
		for _, s := range j.seats {
			if s.job == j && j.end == end {
				s.m.change(func() { s.endJob(client.GracePeriodSeconds(0)) })
			}
		}
	})
}

func (s *seat) startJob() {
	s.scheduled = false
	if !s.takesJob() {
		return
	}
	m := s.m
	s.job = s.nextJob()
	s.job.seats = append(s.job.seats, s)
	s.pod = s.newPod()
	s.named = false
	must.NoError(m.r.t, m.r.Create(m.r.t.Context(), s.pod))
	m.lastCured = nil
	m.judgeNewJob()
	s.load()
	m.breakJobs()
	m.namePods()
}

func (s *seat) newPod() *corev1.Pod {
	name := s.job.workload
	owner := metav1.OwnerReference{APIVersion: "batch/v1", Kind: "Job", Name: name, UID: types.UID(name), Controller: new(true)}
	labels := map[string]string{batchv1.JobNameLabel: owner.Name}
	if s.job.unselected {
		owner = metav1.OwnerReference{APIVersion: "ray.io/v1", Kind: "RayCluster", Name: name, UID: types.UID(name), Controller: new(true)}
		labels = nil
	}
	return &corev1.Pod{
		Namespace: metav1.NamespaceDefault, GenerateName: "job-" + s.m.name + "-", Labels: labels, OwnerReferences: []metav1.OwnerReference{owner},
		Spec:   corev1.PodSpec{NodeName: s.m.name},
		Status: corev1.PodStatus{Phase: corev1.PodRunning},
	}
}

// breakJobs stops the progress of the jobs on a broken GPU or a dead link. They crash or hang when the fault shows.
func (m *machine) breakJobs() {
	now := m.r.now()
	for _, f := range m.faults {
		j := m.seats[f.seat()].job
		if j == nil || !f.present || !f.halts {
			continue
		}
		m.r.score.lost[toJobs] += j.stop()
		switch {
		case f.reasonAt(now) == "" || j.hung:
		case f.hangsJobs:
			m.r.logf("%s has a hung job", m.name)
			j.hung = true
		case now+crashTime < j.end:
			m.r.endAt(j, now+crashTime)
		}
	}
}

// updateSpeed slows the whole job for as long as one of its seats has a slow link or a hot GPU.
func (j *job) updateSpeed() {
	slow := slices.ContainsFunc(j.seats, func(s *seat) bool {
		return slices.ContainsFunc(s.m.faults, func(f *fault) bool { return f.present && f.slows && s.has(f) })
	})
	if slow == j.slow {
		return
	}
	for _, s := range j.seats {
		s.m.count()
	}
	j.slow = slow
}

// stop ends the progress of a job, and returns the node-hours of its work since the last checkpoint.
func (j *job) stop() (unsaved float64) {
	now := j.seats[0].m.r.now()
	if j.broken || now >= j.end {
		return 0
	}
	for _, s := range j.seats {
		s.m.count()
		s.m.after(0, s.m.expectTickets)
		unsaved += ((now - j.start) % checkpointTime).Hours() * s.share()
	}
	j.broken = true
	return unsaved
}

// endJob deletes the pod, if there is one. With a grace period, it remains for as long as its node is down.
func (s *seat) endJob(options ...client.DeleteOption) {
	r := s.m.r
	if j := s.job; j != nil {
		r.score.lost[toJobs] += j.stop()
		if j.large {
			s.m.availableSince = r.now()
			r.endAt(j, r.now())
		}
	}
	s.job = nil
	if s.pod != nil {
		must.NoError(r.t, client.IgnoreNotFound(r.Delete(r.t.Context(), s.pod.DeepCopy(), options...)))
	}
}

func (m *machine) endJobs(options ...client.DeleteOption) {
	for _, s := range m.seats {
		s.endJob(options...)
	}
}

// evict records that Fettle or a person has removed the job, or has rebooted its node.
func (s *seat) evict() {
	m, score := s.m, s.m.r.score
	switch byRollout := m.state.cordoned && !m.state.inRepair && !m.rebooting; {
	case !s.runsSoundJob() || m.r.now() >= s.job.end:
	case byRollout && s.job.unselected:
		score.rolloutWork += s.job.stop()
	case m.hasOnlyFalseAlarm():
		score.evictedForFalseAlarms++
	default:
		score.ofLast(m.faults).jobsEvicted++
		m.miss("jobsEvicted", "lost a sound job")
	}
	s.endJob()
}

// hasOnlyFalseAlarm reports whether a false alarm closes the node, and no real fault does.
func (m *machine) hasOnlyFalseAlarm() (only bool) {
	for _, f := range m.faults {
		if f.present && f.stopsJobs() {
			if !f.isFalseAlarm() {
				return false
			}
			only = true
		}
	}
	return only
}

func (m *machine) evictJobs() {
	for _, s := range m.seats {
		s.evict()
	}
}
