package command

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/pflag"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
	"sigs.k8s.io/yaml"

	"github.com/fettle-dev/fettle/deploy/crds"
)

const upgradeCRDsUsage = `Usage: controller upgrade-crds [flags] NAME...

Gives existing CRDs of fettle.dev the schemas of this version. The chart runs this command for CRDs that Helm 3 has
installed but does not upgrade.

Flags:
`

// upgradeCRDs runs "controller upgrade-crds".
func upgradeCRDs(ctx context.Context, args []string, stdout, stderr io.Writer) error {
	set := pflag.NewFlagSet("upgrade-crds", pflag.ContinueOnError)
	set.SetOutput(stderr)
	set.Usage = func() { fmt.Fprint(stderr, upgradeCRDsUsage, set.FlagUsages()) }
	kubeconfig := set.String("kubeconfig", "", "kubeconfig file; default $KUBECONFIG (one file), else the pod's ServiceAccount")
	if err := parseFlags(set, args, stderr); err != nil {
		return err
	}
	if set.NArg() == 0 {
		return errors.New("name at least one CRD, such as hosts.fettle.dev")
	}
	config, err := restConfig(*kubeconfig)
	if err != nil {
		return err
	}
	client, err := dynamic.NewForConfig(config)
	if err != nil {
		return err
	}
	definitions := client.Resource(apiextensionsv1.SchemeGroupVersion.WithResource("customresourcedefinitions"))
	for _, name := range set.Args() {
		patch, err := ownCRD(name)
		if err != nil {
			return err
		}
		// Helm 4 can take over the fields of this manager without a conflict.
		if _, err := definitions.Patch(ctx, name, types.MergePatchType, patch, metav1.PatchOptions{FieldManager: "helm"}); err != nil {
			return fmt.Errorf("upgrade CRD %s: %w", name, err)
		}
		fmt.Fprintln(stdout, "Upgraded", name)
	}
	return nil
}

// ownCRD returns a CRD of fettle.dev as JSON. Those of the other groups may belong to another project.
func ownCRD(name string) ([]byte, error) {
	plural, own := strings.CutSuffix(name, ".fettle.dev")
	text, err := crds.Files.ReadFile("fettle.dev_" + plural + ".yaml")
	if !own || err != nil {
		return nil, fmt.Errorf("%q is not a CRD of fettle.dev in this version; use the image that belongs to the chart", name)
	}
	return yaml.YAMLToJSON(text)
}
