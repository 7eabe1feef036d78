package artifact_test

import (
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/v1/types"

	"github.com/fettle-dev/fettle/internal/packages/artifact"
)

const (
	digest   = `"digest": "sha256:0000000000000000000000000000000000000000000000000000000000000000"`
	layer    = `{"mediaType": "application/vnd.nvidia.nodewright.package.payload.v1.tar+gzip", "size": 2, ` + digest + `}`
	manifest = `{"schemaVersion": 2, "mediaType": "application/vnd.oci.image.manifest.v1+json", "artifactType": "application/vnd.nvidia.nodewright.package.v1",
		"config": {"mediaType": "application/vnd.nvidia.nodewright.package.config.v1+json", "size": 1, ` + digest + `}, "layers": [` + layer + `]}`
	metadata = `{"uninstall": "supported", "config": {"a": [1, "b"], "c": null}}`
)

// expect checks that err contains want, or is nil if want is empty.
func expect(t *testing.T, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
		t.Errorf("got error %v, want %q", err, want)
	}
}

func TestParseManifest(t *testing.T) {
	const noType = `"artifactType": "application/vnd.nvidia.nodewright.package.v1",`
	for _, tc := range []struct {
		name     string
		edit     []string
		reported types.MediaType
		isImage  bool
		want     string
	}{
		{name: "valid"},
		{name: "no artifactType", edit: []string{noType, ""}},
		{name: "media type only from the registry", edit: []string{`"mediaType": "application/vnd.oci.image.manifest.v1+json",`, ""}, reported: types.OCIManifestSchema1},
		{name: "metadata at the limit", edit: []string{`"size": 1,`, `"size": 1048576,`}},
		{name: "another family is an image", edit: []string{"package.", "packages."}, isImage: true},
		{name: "metadata over the limit", edit: []string{`"size": 1,`, `"size": 1048577,`}, want: "the limit is 1048576"},
		{name: "index", reported: types.OCIImageIndex, want: "cannot be an index"},
		{name: "Docker manifest", reported: types.DockerManifestSchema2, want: "must have application/vnd.oci.image.manifest.v1+json"},
		{name: "newer version", edit: []string{"payload.v1", "payload.v10.v1"}, want: "version v10"},
		{name: "only the layer is of the family", edit: []string{noType, "", artifact.MetadataType, "application/vnd.oci.empty.v1+json"}, want: "the configuration has media type"},
		{name: "foreign artifactType", edit: []string{artifact.Type, "application/x"}, want: "artifactType"},
		{name: "image layer", edit: []string{artifact.PayloadType, string(types.OCILayer)}, want: "layer 1 has media type"},
		{name: "host files", edit: []string{layer, layer + "," + strings.Replace(layer, "payload", "hostfiles", 1)}, want: "layer 2 has host files"},
		{name: "no layer", edit: []string{layer, ""}, want: "no layer"},
		{name: "empty layer", edit: []string{`"size": 2,`, `"size": 0,`}, want: "positive size"},
		{name: "empty metadata", edit: []string{`"size": 1,`, `"size": 0,`}, want: "positive size"},
		{name: "invalid digest", edit: []string{"sha256:0", "sha256:"}, want: "hex digits"},
		{name: "payload with a destination", edit: []string{`"size": 2,`, `"size": 2, "annotations": {"com.nvidia.nodewright.package.destination": "/etc"},`}, want: "must not have the annotation"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			m, err := artifact.ParseManifest([]byte(strings.NewReplacer(tc.edit...).Replace(manifest)), tc.reported)
			expect(t, err, tc.want)
			if (m == nil) != (tc.isImage || tc.want != "") {
				t.Errorf("got manifest %+v", m)
			}
		})
	}
}

func TestParseMetadata(t *testing.T) {
	for raw, want := range map[string]string{
		metadata: "",
		`{"config": {}, "uninstall": "unsupported"}`: "",
		`[]`:                                   "not a JSON object",
		metadata + metadata:                    "not a JSON object",
		`null`:                                 "uninstall in the metadata",
		`{"config": {}}`:                       "uninstall in the metadata",
		`{"uninstall": "supported"}`:           "config in the metadata",
		`{"uninstall": "maybe", "config": {}}`: "uninstall in the metadata",
		`{"uninstall": "supported", "config": "config.json"}`:       "config in the metadata",
		`{"Uninstall": "supported", "config": {}}`:                  `unknown key "Uninstall"`,
		`{"uninstall": "supported", "config": {}, "interrupt": {}}`: "declares an interrupt",
		metadata + strings.Repeat(" ", artifact.MaxMetadata):        "the limit is",
	} {
		_, err := artifact.ParseMetadata([]byte(raw))
		expect(t, err, want)
	}
}

func TestConfigIsComparedAsJSON(t *testing.T) {
	m, err := artifact.ParseMetadata([]byte(metadata))
	expect(t, err, "")
	for config, want := range map[string]bool{
		`{"c":null,"a":[1.0e0,"\u0062"]}`: true, "\xef\xbb\xbf" + string(m.Config): true, `{"a": ["b", 1], "c": null}`: false, `{"a": [1, "b"]}`: false, `{`: false,
	} {
		if m.Matches([]byte(config)) != want {
			t.Errorf("%s: want %v", config, want)
		}
	}
}

// Whatever is accepted has the properties on which the unpacker relies.
func FuzzParse(f *testing.F) {
	f.Add(manifest)
	f.Add(metadata)
	f.Fuzz(func(t *testing.T, raw string) {
		if m, _ := artifact.ParseManifest([]byte(raw), ""); m != nil && (len(m.Layers) == 0 || m.Config.Size <= 0 || m.Config.Size > artifact.MaxMetadata) {
			t.Errorf("accepted %+v", m)
		}
		if m, err := artifact.ParseMetadata([]byte(raw)); err == nil && (m.Config[0] != '{' || m.Uninstall != artifact.Supported && m.Uninstall != artifact.Unsupported) {
			t.Errorf("accepted %+v", m)
		}
	})
}
