package fleet

import (
	"io"

	"github.com/spf13/pflag"

	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/objectstatus"
	"github.com/fettle-dev/fettle/internal/decide/tolerations"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

// ControllerFlags are the flags of the controller that affect decisions.
type ControllerFlags struct {
	view.Settings
	// LeaseNamespace is that of medik8s.
	LeaseNamespace string
	HintPrefixes   []string
}

// ControllerFlags reads the controller's Deployment. If that is unreadable, it returns the defaults.
func (o *Objects) ControllerFlags() (f ControllerFlags) {
	flags := pflag.NewFlagSet("controller", pflag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.ParseErrorsAllowlist.UnknownFlags = true
	runtimeTaint := flags.String("runtime-required-taint", nodemeta.DefaultRuntimeTaint, "")
	comparison := flags.Bool("toleration-comparison", false, "")
	flags.StringVar(&f.LeaseNamespace, "medik8s-lease-namespace", view.LeaseNamespace, "")
	flags.StringSliceVar(&f.HintPrefixes, "status-hint-prefixes", []string{objectstatus.DefaultAnnotationPrefix}, "")
	flags.StringSliceVar(&f.ProviderKeys, "provider-keys", nil, "")
	if len(o.Deployments) > 0 {
		_ = flags.Parse(o.Deployments[0].Spec.Template.Spec.Containers[0].Args) // the controller does not start with invalid flags
	}
	f.NodeMeta.Runtime, _ = nodemeta.ParseTaint(*runtimeTaint)
	f.Comparison = tolerations.Comparison(*comparison)
	return f
}
