// Package stored checks that data of earlier releases opens whole.
package stored

import (
	"encoding/json"
	"os"
	"reflect"
	"testing"
)

// Decode reads a JSON file into a value, and fails the test if that loses anything.
func Decode(t testing.TB, path string, into any) {
	t.Helper()
	raw, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	decode(t, path, raw, into)
}

func decode(t testing.TB, path string, raw []byte, into any) {
	t.Helper()
	if err := json.Unmarshal(raw, into); err != nil {
		t.Fatalf("%s: %v", path, err)
	}
	Equal(t, raw, into)
}

// EqualState is Equal for the content of a state file.
func EqualState(t testing.TB, path string, opened any) {
	t.Helper()
	var file map[string]json.RawMessage
	Decode(t, path, &file)
	Equal(t, file["content"], opened)
}

// Equal fails the test unless opened encodes to the same JSON value as raw.
func Equal(t testing.TB, raw []byte, opened any) {
	t.Helper()
	again, err := json.Marshal(opened)
	if err != nil {
		t.Fatal(err)
	}
	var want, got any
	if json.Unmarshal(raw, &want) != nil || json.Unmarshal(again, &got) != nil || !reflect.DeepEqual(want, got) {
		t.Errorf("stored:\n%s\nopened:\n%s", raw, again)
	}
}
