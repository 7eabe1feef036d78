package artifact

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"github.com/fettle-dev/fettle/internal/text"
)

// MaxMetadata is the maximum size of the metadata, in bytes.
const MaxMetadata = 1 << 20

// The values of Metadata.Uninstall.
const (
	Supported   = "supported"
	Unsupported = "unsupported"
)

// Metadata is the configuration blob of an artifact.
type Metadata struct {
	// Uninstall is Supported or Unsupported. With Unsupported, the package's uninstall never starts.
	Uninstall string `json:"uninstall"`
	// Config is a copy of the payload's config.json.
	Config json.RawMessage `json:"config"`
}

func metadataTooLarge(size int64) error {
	return fmt.Errorf("the metadata is %d bytes, the limit is %d", size, MaxMetadata)
}

// ParseMetadata parses and validates the configuration blob. It does not validate the content of Config.
func ParseMetadata(raw []byte) (Metadata, error) {
	if len(raw) > MaxMetadata {
		return Metadata{}, metadataTooLarge(int64(len(raw)))
	}
	var keys map[string]json.RawMessage // a struct would match keys regardless of case
	if err := json.Unmarshal(raw, &keys); err != nil {
		return Metadata{}, fmt.Errorf("the metadata is not a JSON object: %w", err)
	}
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		switch key {
		case "uninstall", "config":
		case "interrupt":
			return Metadata{}, errors.New("the metadata declares an interrupt, which is not supported; set the package's interrupt in the NodeWright instead")
		default:
			return Metadata{}, fmt.Errorf("the metadata has the unknown key %.100q (allowed: uninstall, config)", key)
		}
	}
	m := Metadata{Config: keys["config"]}
	if json.Unmarshal(keys["uninstall"], &m.Uninstall) != nil || m.Uninstall != Supported && m.Uninstall != Unsupported {
		return Metadata{}, fmt.Errorf("uninstall in the metadata must be %q or %q", Supported, Unsupported)
	}
	if !bytes.HasPrefix(m.Config, []byte("{")) {
		return Metadata{}, errors.New("config in the metadata must be an object with the content of config.json")
	}
	return m, nil
}

// EncodeMetadata returns the configuration blob for the content of a config.json.
func EncodeMetadata(uninstall string, config []byte) ([]byte, error) {
	raw, err := json.Marshal(Metadata{Uninstall: uninstall, Config: text.ToUTF8(config)})
	if err != nil {
		return nil, fmt.Errorf("encode the metadata: %w", err)
	}
	_, err = ParseMetadata(raw)
	return raw, err
}

// Matches reports whether the content of a config.json has the same JSON value as Config.
func (m Metadata) Matches(config []byte) bool {
	var declared, actual any
	return json.Unmarshal(m.Config, &declared) == nil && json.Unmarshal(text.ToUTF8(config), &actual) == nil && reflect.DeepEqual(declared, actual)
}
