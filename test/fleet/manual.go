package fleet

import (
	"context"
	"fmt"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// Report makes agent i publish its conditions and its Host status. The Host must exist. See Options.IgnoresHosts.
func (f *Fleet) Report(ctx context.Context, i int) error {
	a := f.agents[i]
	host := &fettlev1alpha1.Host{}
	if err := f.hosts.Get().Resource("hosts").Name(a.name).Do(ctx).Into(host); err != nil {
		return fmt.Errorf("get Host %s: %w", a.name, err)
	}
	return a.change(ctx, func() {
		a.host = host
		a.unpublished = true
	})
}

// ReportWork makes agent i compute the status of its work again. Call it when the result of Work.EditsStatus changes.
func (f *Fleet) ReportWork(i int) { f.agents[i].work.wakeUp() }

// SetBootID sets the boot ID in the reports of agent i, until its next reboot. It does not change the kubelet's.
func (f *Fleet) SetBootID(i int, id string) {
	a := f.agents[i]
	a.mu.Lock()
	defer a.mu.Unlock()
	a.givenBootID = id
}

// SetAgentID makes agent i renew its Lease and report as another process.
func (f *Fleet) SetAgentID(i int, id string) {
	a := f.agents[i]
	a.leaseMu.Lock()
	defer a.leaseMu.Unlock()
	a.mu.Lock()
	defer a.mu.Unlock()
	a.id = id
}
