package manifest

import (
	"bytes"
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/nodewright"
	"github.com/fettle-dev/fettle/internal/strictyaml"
	"github.com/fettle-dev/fettle/internal/text"
)

// MaxFile is the maximum size of a manifest file, in bytes.
const MaxFile = 1 << 20

// HasExtension reports whether a file in a directory counts as a manifest by its name.
func HasExtension(name string) bool {
	return slices.Contains([]string{".yaml", ".yml", ".json"}, path.Ext(name))
}

// Content is the decoded content of a file.
type Content struct {
	Objects []*v1alpha1.NodeWright
	// Policies and Others are set only for a cluster.
	Policies []*v1alpha1.DeploymentPolicy
	Others   []Other
	// Documents has each object as kubectl reads it, by its pointer. It is set only for a cluster, and not for the legacy group.
	Documents map[any]map[string]any
	// Warnings describe the skipped parts of the file, and probable mistakes.
	Warnings []string
	// Notes has the nodewright.Notes. It is set only for a cluster.
	Notes []string

	// locations holds the position of each object and policy, in the format of strictyaml.Error.Where. policyRefs holds
	// the position of each NodeWright's policy reference.
	locations, policyRefs map[any]string
}

// Decode decodes a file for a host without a cluster. The error is a strictyaml.Errors.
func Decode(file string, content []byte) (Content, error) { return newDecoder(file).decode(content) }

// DecodeUnterminated is like Decode, but adds no newline to a last line that has none. A block scalar that ends there
// is one byte shorter than for kubectl. Stored plans can hold a file in this reading.
func DecodeUnterminated(file string, content []byte) (Content, error) {
	d := newDecoder(file)
	d.unterminated = true
	return d.decode(content)
}

// Parse returns the documents of a file as Decode sees them, without validating the objects. See
// strictyaml.Decoder.Documents for their form.
func Parse(file string, content []byte) ([]*yaml.Node, error) {
	d := newDecoder(file)
	documents := d.documents(content)
	return documents, d.Err()
}

// decoder decodes the documents of a file.
type decoder struct {
	*strictyaml.Decoder
	file string
	// cluster is true if the file is decoded for a cluster. For unterminated, see DecodeUnterminated.
	cluster, unterminated bool
	others                []OtherKind
	out                   Content
	// nameLines holds the line on which each NodeWright is named.
	nameLines map[string]int
}

func newDecoder(file string) *decoder {
	d := &decoder{Decoder: strictyaml.NewDecoder(file), file: file, nameLines: map[string]int{}}
	d.Kubectl, d.out = true, Content{locations: map[any]string{}, policyRefs: map[any]string{}}
	return d
}

func (d *decoder) decode(content []byte) (Content, error) {
	for _, document := range d.documents(content) {
		d.object(document.Content[0], "", kind{})
	}
	if err := d.Err(); err != nil {
		return Content{}, err
	}
	d.out.Warnings = d.Warnings()
	return d.out, nil
}

func (d *decoder) documents(content []byte) []*yaml.Node {
	if len(content) > MaxFile {
		d.AddErrorFrom(d.file, "is too large; split it into several files", fmt.Sprintf("at most %d bytes", MaxFile))
		return nil
	}
	content = text.ToUTF8(content)
	if !d.unterminated && !bytes.HasSuffix(content, []byte("\n")) {
		content = slices.Concat(content, []byte("\n"))
	}
	return d.Documents(content)
}

// The accepted API groups. Both use the same field names.
const (
	group  = "nodewright.nvidia.com"
	legacy = "skyhook.nvidia.com"
)

// kind is the declared type of a document.
type kind struct {
	APIVersion string `json:"apiVersion"`
	Kind       string `json:"kind"`
}

// kindClass determines how a kind is decoded.
type kindClass int

const (
	isUnknown kindClass = iota
	isNodeWright
	isList
	isPolicy
	isPolicyList
)

// kinds lists the known kinds.
var kinds = map[kind]kindClass{
	{group + "/v1alpha1", "NodeWright"}:            isNodeWright,
	{group + "/v1alpha1", "NodeWrightList"}:        isList,
	{group + "/v1alpha1", "DeploymentPolicy"}:      isPolicy,
	{group + "/v1alpha1", "DeploymentPolicyList"}:  isPolicyList,
	{legacy + "/v1alpha1", "Skyhook"}:              isNodeWright,
	{legacy + "/v1alpha1", "SkyhookList"}:          isList,
	{legacy + "/v1alpha1", "DeploymentPolicy"}:     isPolicy,
	{legacy + "/v1alpha1", "DeploymentPolicyList"}: isPolicyList,
	{"v1", "List"}: isList,
}

const allowedKinds = "apiVersion " + group + "/v1alpha1 and kind NodeWright"

// item returns the kind of the items of a list, or the zero kind if they can have any.
func (k kind) item() kind {
	if name := strings.TrimSuffix(k.Kind, "List"); name != "" {
		return kind{k.APIVersion, name}
	}
	return kind{}
}

// isForeign reports whether k belongs to another API, and is not a mistyped NodeWright.
func (k kind) isForeign() bool {
	apiGroup, _, _ := strings.Cut(k.APIVersion, "/")
	return k.APIVersion != "" && k.Kind != "" && apiGroup != group && apiGroup != legacy &&
		!slices.Contains([]string{"nodewright", "skyhook", ""}, strings.TrimSuffix(strings.ToLower(k.Kind), "list"))
}

// object decodes a document or a list item. implied is its kind if it declares none, as in a list from an API server.
func (d *decoder) object(root *yaml.Node, at string, implied kind) {
	k := cmp.Or(d.kind(root, at), implied)
	switch is := kinds[k]; {
	case is == isNodeWright:
		d.nodeWright(root, at, k)
	case d.otherKind(k) != nil:
		d.other(root, at, k, d.otherKind(k))
	case is == isList || is == isPolicyList && d.cluster || d.isOtherList(k):
		items := strictyaml.Key("items")
		d.Mapping(root, at, strictyaml.Key("apiVersion"), strictyaml.Key("kind"), strictyaml.Key("metadata"), items)
		for i, item := range d.Items(items.Node(), prefix(at)+"items") {
			if at := fmt.Sprintf("%sitems[%d]", prefix(at), i); d.IsMapping(item, at) {
				d.object(item, at, k.item())
			}
		}
	case is == isPolicy && d.cluster:
		d.policy(root, at, k)
	case is == isPolicy || is == isPolicyList:
		d.Warn(root, fmt.Sprintf("%s is skipped: it has no effect on a host without a cluster", k.Kind))
	case d.cluster && k.correction() != "":
		d.AddError(root, at, fmt.Sprintf("has apiVersion %q and kind %q", k.APIVersion, k.Kind), k.correction())
	case k.isForeign():
		d.Warn(root, fmt.Sprintf("%s of %s is skipped", k.Kind, k.APIVersion))
	default:
		what := fmt.Sprintf("has apiVersion %q and kind %q", k.APIVersion, k.Kind)
		if k == (kind{}) {
			what = "has no apiVersion and no kind"
		}
		d.AddError(root, at, what, allowedKinds)
	}
}

// location returns the position of a node, in the format of strictyaml.Error.Where.
func (d *decoder) location(n *yaml.Node) string { return fmt.Sprintf("%s:%d", d.file, n.Line) }

func prefix(at string) string {
	if at == "" {
		return ""
	}
	return at + "."
}

func (d *decoder) kind(root *yaml.Node, at string) (k kind) {
	for i := 0; i+1 < len(root.Content); i += 2 {
		value := root.Content[i+1]
		switch root.Content[i].Value {
		case "apiVersion":
			d.Scalar(value, prefix(at)+"apiVersion", &k.APIVersion)
		case "kind":
			d.Scalar(value, prefix(at)+"kind", &k.Kind)
		}
	}
	return k
}

// nodeWright decodes a NodeWright and validates it as an API server would.
func (d *decoder) nodeWright(root *yaml.Node, at string, k kind) {
	w := d.newWalker()
	nw := &v1alpha1.NodeWright{}
	status := strictyaml.Key("status")
	metadata, spec := strictyaml.Key("metadata"), strictyaml.Key("spec")
	d.Mapping(root, at, strictyaml.Key("apiVersion"), strictyaml.Key("kind"), metadata, spec, status)
	before := d.Count()
	if n := metadata.Node(); n != nil {
		w.decode(n, prefix(at)+"metadata", &nw.ObjectMeta)
	}
	if n := spec.Node(); n != nil {
		w.decode(n, prefix(at)+"spec", &nw.Spec)
	}
	nw.ObjectMeta = metav1.ObjectMeta{Name: nw.Name, Labels: nw.Labels, Annotations: renameLegacyAnnotations(nw.Annotations)}
	if d.Count() > before { // fields that failed to decode would be reported as missing
		return
	}
	if n := w.nodes[prefix(at)+"spec.priority"]; n != nil && nw.Spec.Priority == 0 && n.ShortTag() != "!!null" { // after decoding, 0 means unset
		d.AddError(n, prefix(at)+"spec.priority", "is 0", "at least 1; the default is 200")
	}
	validate := nodewright.ValidateStandalone
	if d.cluster {
		validate = validateForCluster
	}
	for _, f := range validate(nw) {
		w.reportInvalid(root, at, f)
	}
	d.out.Objects = append(d.out.Objects, nw)
	d.out.locations[nw] = d.location(root)
	if d.cluster {
		d.keepDocument(nw, root, k)
		d.out.policyRefs[nw] = d.location(w.nearest(root, prefix(at)+"spec.deploymentPolicy"))
		d.warnAll(w, root, at, nodewright.Warnings(nw))
		for _, note := range nodewright.Notes(nw) {
			d.out.Notes = append(d.out.Notes, d.location(root)+": "+note)
		}
	} else {
		d.warnAll(w, root, at, nodewright.StandaloneWarnings(nw))
	}
	d.rejectDuplicate(nw.Name, w.nodes[prefix(at)+"metadata.name"])
}

// renameLegacyAnnotations moves annotations from the legacy group to the current one. If both are set, "true" wins,
// so that either one pauses. Otherwise the current one wins.
func renameLegacyAnnotations(annotations map[string]string) map[string]string {
	if annotations == nil {
		return nil
	}
	out := map[string]string{}
	for key, value := range annotations {
		if name, older := strings.CutPrefix(key, legacy+"/"); older {
			key = group + "/" + name
		}
		if _, both := out[key]; !both || value == "true" || out[key] != "true" && value == annotations[key] {
			out[key] = value
		}
	}
	return out
}

// rejectDuplicate reports a NodeWright that occurs twice in the file. n is the node of its name, or nil.
func (d *decoder) rejectDuplicate(name string, n *yaml.Node) {
	if n == nil {
		return
	}
	if first, twice := d.nameLines[name]; twice {
		d.AddError(n, "metadata.name", fmt.Sprintf("NodeWright %s is already defined at line %d", name, first), "")
		return
	}
	d.nameLines[name] = n.Line
}

// reportInvalid reports a validation error at the nearest node that exists in the file.
func (w *walker) reportInvalid(root *yaml.Node, at string, f *field.Error) {
	path := prefix(at) + f.Field
	w.AddError(w.nearest(root, path), path, f.ErrorBody(), "")
}

// nearest returns the node at path, or its closest ancestor that exists in the file.
func (w *walker) nearest(root *yaml.Node, path string) *yaml.Node {
	for ; path != ""; path = path[:max(0, strings.LastIndexAny(path, ".["))] {
		if n := w.nodes[path]; n != nil {
			return n
		}
	}
	return root
}
