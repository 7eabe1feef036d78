package ui

import (
	"bytes"
	"flag"
	"image"
	"image/color"
	"image/png"
	"maps"
	"os"
	"slices"
	"testing"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/browser"
)

var updateScreenshot = flag.Bool("update", false, "take the README's screenshot again")

const screenshotPath = "../../../docs/guides/fleet-view.png"

// The picture is not compared with the page, because fonts differ between machines.
func TestScreenshotIsSmall(t *testing.T) {
	if *updateScreenshot {
		p := openFleet(t, gpuDay())
		openNode(p, nodeName(quarantinedNode))
		await.That(t, "all nodes fit the window", func() bool { return browser.Eval[bool](p, `map.scrollHeight <= map.clientHeight`) })
		if err := os.WriteFile(screenshotPath, reduceColors(t, p.Screenshot()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	content, err := os.ReadFile(screenshotPath)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := png.DecodeConfig(bytes.NewReader(content)); err != nil || len(content) > 100<<10 {
		t.Errorf("%s has %d bytes, want a PNG of at most 100 KiB: %v", screenshotPath, len(content), err)
	}
}

// reduceColors returns a PNG with only its 256 most frequent colors.
func reduceColors(t *testing.T, content []byte) []byte {
	t.Helper()
	full, err := png.Decode(bytes.NewReader(content))
	if err != nil {
		t.Fatal(err)
	}
	bounds, counts := full.Bounds(), map[color.Color]int{}
	for y := range bounds.Dy() {
		for x := range bounds.Dx() {
			counts[full.At(x, y)]++
		}
	}
	colors := slices.SortedFunc(maps.Keys(counts), func(a, b color.Color) int { return counts[b] - counts[a] })
	reduced := image.NewPaletted(bounds, colors[:min(len(colors), 256)])
	for y := range bounds.Dy() {
		for x := range bounds.Dx() {
			reduced.Set(x, y, full.At(x, y))
		}
	}
	var out bytes.Buffer
	if err := (&png.Encoder{CompressionLevel: png.BestCompression}).Encode(&out, reduced); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}
