package scenarios

import (
	"bytes"
	"os"
	"testing"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
)

func TestSkyhooks(t *testing.T) {
	t.Parallel()
	withController(t, "the legacy label and annotations are obeyed without the CRDs", func(t *testing.T, f *fixture) {
		p := f.objects(t)
		f.createNodes(t, 2)
		p.label("n1", nodewrightv1alpha1.LegacyIgnoreLabel, "true")
		nw := nodeWright("keys", withInterrupt)
		nw.Annotations = map[string]string{nodewrightv1alpha1.LegacyPauseAnnotation: "true"}
		f.create(t, nw)
		labelled := func(node, want string) check {
			return p.shows("node/"+node, `{.metadata.labels.nodewright\.nvidia\.com/status}`, want)
		}
		disable := func(value string) {
			f.edit(t, "keys", func(nw *nodewrightv1alpha1.NodeWright) {
				nw.Annotations = map[string]string{nodewrightv1alpha1.LegacyDisableAnnotation: value}
			})
		}
		p.awaitState("the pause", p.shows("nodewright/keys", "{.status.status}", "paused"), labelled("n0", "paused"), labelled("n1", "paused"))
		disable("true")
		p.awaitState("the disabling", p.shows("nodewright/keys", "{.status.status}", "disabled"))
		p.stays(p.shows("hostwork/n0", "{.metadata.uid}", ""))
		disable("True")
		f.awaitStatus(t, "keys", nodewrightv1alpha1.StatusBlocked, "1/2")
		p.awaitState("the labels", labelled("n0", "complete"), labelled("n1", "blocked"))
		f.awaitReport(t, "keys", "NodesIgnored", "SpecWarning", nodewrightv1alpha1.LegacyDisableAnnotation)
		p.stays(p.shows("hostwork/n1", "{.metadata.uid}", ""))
		p.label("n1", nodewrightv1alpha1.LegacyIgnoreLabel, "yes")
		f.awaitReport(t, "keys", "correct it on n1")
	})

	withController(t, "a NodeWright of the user is not overwritten", func(t *testing.T, f *fixture) {
		const version = "{.spec.packages.tuning.version}"
		p := f.installSkyhooks(t)
		f.create(t, nodeWright("own"))
		p.applySkyhook("own", "2.0.0")
		p.applySkyhook("edited", "2.0.0")
		p.awaitState("the import", p.shows("nodewright/edited", version, "2.0.0"))
		p.patch("nodewright/edited", "{priority: 7}")
		p.applySkyhook("edited", "3.0.0")
		p.awaitState("the reasons", p.shows("skyhook/own", "{.status.status} "+imported+".reason}", "blocked NameTaken"),
			p.shows("skyhook/edited", imported+".reason} "+imported+".observedGeneration}", "Superseded 2"))
		p.stays(await.All(p.shows("nodewright/own", version, "1.0.0"), p.shows("nodewright/edited", version, "2.0.0")))
	})
}

func TestRestartDoesNotImportADeletedNodeWrightAgain(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		p := f.installSkyhooks(t)
		p.apply("{apiVersion: skyhook.nvidia.com/v1alpha1, kind: DeploymentPolicy, metadata: {name: careful}, spec: {default: {budget: {count: 1}, strategy: {fixed: {}}}}}")
		first := f.startController(t)
		complete := func(name string) {
			p.applySkyhook(name, "1.0.0")
			p.awaitState("the rollout of "+name, p.shows("skyhook/"+name, "{.status.status}", "complete"))
		}
		complete("steady")
		complete("deleted")
		p.remove("nodewright/deleted")
		p.awaitState("the reason", p.shows("skyhook/deleted", imported+".reason}", "NodeWrightDeleted"))
		first.Stop()
		mark := f.mark()
		f.startController(t)
		complete("witness")
		p.stays(p.shows("nodewright/deleted", "{.metadata.uid}", ""))
		imports := func(r memapi.Request) bool {
			toSpec := r.Resource == "deploymentpolicies" || r.Resource == "nodewrights" && r.Subresource == ""
			return r.Name != "witness" && (toSpec || r.Resource == "skyhooks")
		}
		if writes := f.writesSince(mark).Where(imports); len(writes) > 0 {
			t.Errorf("the new leader wrote:\n%s", writes)
		}
	})
}

// imported starts the JSONPath of a field of the condition Imported.
const imported = `{.status.conditions[?(@.type=="Imported")]`

func (f *fixture) installSkyhooks(t *testing.T) *pool {
	t.Helper()
	crds, err := os.ReadFile(repoRoot + "deploy/skyhook/crds.yaml")
	must.NoError(t, err)
	p := f.objects(t)
	_, withoutHeader, _ := bytes.Cut(crds, []byte("apiVersion:"))
	p.apply("apiVersion:%s", withoutHeader)
	return p
}

func (p *pool) applySkyhook(name, version string) {
	p.t.Helper()
	p.apply("{apiVersion: skyhook.nvidia.com/v1alpha1, kind: Skyhook, metadata: {name: %s}, spec: {packages: {tuning: {version: %s, image: example.com/a}}}}", name, version)
}
