package view

import (
	"reflect"
	"testing"
	"time"
)

func TestMergeJobs(t *testing.T) {
	early := time.Unix(1, 0)
	late := time.Unix(2, 0)
	each := []Jobs{
		{ByNode: map[string][]string{"running": {"b"}, "ending": {"c"}}, GraceEnds: map[string]time.Time{"running": early, "ending": late}},
		{ByNode: map[string][]string{"running": {"a", "b"}, "ending": {"d"}}, GraceEnds: map[string]time.Time{"ending": early}},
	}
	want := Jobs{ByNode: map[string][]string{"running": {"a", "b"}, "ending": {"c", "d"}}, GraceEnds: map[string]time.Time{"ending": late}}
	if got := MergeJobs(each); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if got := MergeJobs(append(each, Jobs{Unknown: true})); !got.Unknown || len(got.GraceEnds) > 0 {
		t.Errorf("got %+v, although the pods of one selector are unknown", got)
	}
}
