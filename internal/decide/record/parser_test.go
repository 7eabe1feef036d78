package record

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

func annotated(uid, value string) *metav1.ObjectMeta {
	return &metav1.ObjectMeta{UID: types.UID(uid), Annotations: map[string]string{"key": value}}
}

func TestParserParsesEachValueOfAnObjectOnce(t *testing.T) {
	var parsed []string
	p := &Parser[string]{Annotation: "key", Parse: func(value string) string {
		parsed = append(parsed, value)
		return strings.ToUpper(value)
	}}
	for _, version := range []string{"a=old", "b=other", "a=old", "a=new", "b=other", "a=new", "a=old", "b="} {
		uid, value, _ := strings.Cut(version, "=")
		if got := p.Get(annotated(uid, value)); got != strings.ToUpper(value) {
			t.Fatalf("got %q for %s", got, version)
		}
	}
	if want := []string{"old", "other", "new", "old"}; !slices.Equal(parsed, want) {
		t.Errorf("parsed %q, want %q", parsed, want)
	}
	if len(p.results) != 1 {
		t.Errorf("got the results %v, want none for an object without the annotation", p.results)
	}
}

func TestParserLimitsItsResults(t *testing.T) {
	p := &Parser[string]{Annotation: "key", Parse: strings.ToUpper}
	for i := range maxResults + 100 {
		p.Get(annotated(fmt.Sprint(i), "value"))
	}
	if len(p.results) != maxResults {
		t.Errorf("got %d results, want %d", len(p.results), maxResults)
	}
}
