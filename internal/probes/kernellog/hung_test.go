package kernellog

import (
	"strings"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/host/kmsg"
	"github.com/fettle-dev/fettle/internal/host/kmsg/tally"
)

func TestHungTaskStaysActiveWhileBlocked(t *testing.T) {
	for _, tc := range []struct {
		name, task, stat string
		want             bool
	}{
		{"still blocked", "kubelet:812", "812 (kubelet) D 1 812", true},
		{"kworker with a work description in its name", "kworker/u8:3:812", "812 (kworker/u8:3+flush-8:0) D 2 0", true},
		{"no longer blocked", "kubelet:812", "812 (kubelet) S 1 812", false},
		{"exited", "kubelet:811", "812 (kubelet) D 1 812", false},
		{"PID reused", "kubelet:812", "812 (dd) D 1 812", false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			host, log := hostWithFiles(t, map[string]string{"proc/812/stat": tc.stat}), NewLog(nil, "test", kernelRules, false)
			log.take(kmsg.Record{Text: "INFO: task " + tc.task + " blocked for more than 120 seconds."})
			if got := stillHungTasks(log, host, hungWithin); len(got) > 0 || len(log.faultsAt(hungWithin)) != 1 {
				t.Errorf("before expiry: want one active fault and no ongoing ones, got ongoing %+v", got)
			}
			if got := stillHungTasks(log, host, 24*time.Hour); (len(got) == 1) != tc.want {
				t.Errorf("ongoing faults a day later: %+v", got)
			}
			if kept := log.faultsAt(0); (len(kept) == 1) != tc.want {
				t.Errorf("retained faults: %+v", kept)
			}
		})
	}
}

func TestAnyBlockedTaskWithSameNameKeepsFault(t *testing.T) {
	for _, id := range []string{"100", "200", "300"} {
		host, log := hostWithFiles(t, map[string]string{"proc/" + id + "/stat": id + " (runc) D 1"}), NewLog(nil, "test", kernelRules, false)
		for _, pid := range []string{"100", "200", "300"} {
			log.take(kmsg.Record{Text: "INFO: task runc:" + pid + " blocked for more than 120 seconds."})
		}
		if got := stillHungTasks(log, host, 24*time.Hour); len(got) != 1 {
			t.Errorf("task %s is still blocked: got %+v, want one fault", id, got)
		}
	}
}

func FuzzIsBlocked(f *testing.F) {
	f.Add("kworker/u8:3:812", "812 (kworker/u8:3+a) b) D 2 0")
	f.Add("a:812", "812 (a")
	f.Fuzz(func(t *testing.T, task, stat string) {
		host := hostWithFiles(t, map[string]string{"proc/812/stat": stat})
		if isAnyBlocked(host, tally.Fault{Text: "INFO: task " + task + " blocked for more than 120 seconds."}) && !strings.Contains(stat, " D ") {
			t.Errorf("task %q is reported as blocked for stat %q", task, stat)
		}
	})
}

func TestHungTaskIsKeptWhileItsStateIsUnreadable(t *testing.T) {
	host, log := hostWithFiles(t, map[string]string{"proc/812/stat/not-a-file": ""}), NewLog(nil, "test", kernelRules, false)
	log.take(kmsg.Record{Text: "INFO: task kubelet:812 blocked for more than 120 seconds."})
	if got := stillHungTasks(log, host, 24*time.Hour); len(got) != 1 {
		t.Errorf("the fault was cleared without evidence: %+v", got)
	}
}
