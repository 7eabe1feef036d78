package year

import (
	"encoding/xml"
	"slices"
	"testing"

	"github.com/fettle-dev/fettle/test/must"
)

func TestChartHasBarsInProportion(t *testing.T) {
	var svg struct {
		Texts []string `xml:"text"`
		Boxes []struct {
			Width float64 `xml:"width,attr"`
		} `xml:"rect"`
	}
	must.NoError(t, xml.Unmarshal([]byte(drawChart("a < b", []result{
		{Name: "half", lost: losses{toOutages: 5}, nodeHours: 1000, Visits: 7},
		{Name: "whole", lost: losses{toOutages: 10}, nodeHours: 1000},
	})), &svg))
	if half, whole := svg.Boxes[1].Width, svg.Boxes[1+causes].Width; half == 0 || whole != 2*half {
		t.Errorf("got bars of %v and %v, want the second twice as long", half, whole)
	}
	for _, want := range []string{"a < b", "half", "5.0", "10.0", "7"} {
		if !slices.Contains(svg.Texts, want) {
			t.Errorf("got %q, want %q among them", svg.Texts, want)
		}
	}
}
