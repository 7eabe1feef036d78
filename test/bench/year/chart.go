package year

import (
	"fmt"
	"html"
	"strings"
)

// causeColors are from the palette of Okabe and Ito, which colour-blind readers can tell apart.
var causeColors = [causes]string{
	toOutages: "#999999", toParts: "#0072b2", toWaiting: "#d55e00", toClosing: "#56b4e9",
	toSlowness: "#cc79a7", toJobs: "#e69f00", toReturns: "#009e73",
}

// drawChart returns an SVG image with a bar for each result. All bars start at zero.
func drawChart(subtitle string, results []result) string {
	const (
		width, margin           = 860, 16
		barLeft, longestBar     = 250, 370
		visitsEnd, rebootsEnd   = 710, width - margin
		top, rowHeight, barSize = 72, 30, 20
		legendColumns           = 3
		legendRows              = (int(causes) + legendColumns - 1) / legendColumns
	)
	legendTop := top + rowHeight*len(results) + margin
	height := legendTop + legendRows*barSize
	var b strings.Builder
	text := func(x float64, y int, attributes string, content any) {
		fmt.Fprintf(&b, `<text x="%.1f" y="%d" %s>%s</text>`+"\n", x, y, attributes, html.EscapeString(fmt.Sprint(content)))
	}
	box := func(x float64, y int, w float64, h int, color string) {
		fmt.Fprintf(&b, `<rect x="%.1f" y="%d" width="%.1f" height="%d" fill="%s"/>`+"\n", x, y, w, h, color)
	}
	const bold, grey, right = `font-weight="bold"`, `fill="#555"`, `text-anchor="end"`

	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %[1]d %[2]d" font-family="sans-serif" font-size="13">`+"\n", width, height)
	box(0, 0, width, height, "#fff")
	text(margin, 26, bold+` font-size="16"`, "GPU hours lost per 1,000")
	text(margin, 46, grey, subtitle)
	text(visitsEnd, top-6, grey+" "+right, "Visits")
	text(rebootsEnd, top-6, grey+" "+right, "Reboots by hand")
	most := 1.0 // node-hour, so that a year without losses has a scale
	for _, r := range results {
		most = max(most, r.lost.sum())
	}
	for i, r := range results {
		y := top + i*rowHeight
		baseline := y + barSize - 5
		x := float64(barLeft)
		for c, hours := range r.lost {
			box(x, y, hours/most*longestBar, barSize, causeColors[c])
			x += hours / most * longestBar
		}
		text(margin, baseline, "", r.Name)
		text(x+6, baseline, bold, fmt.Sprintf("%.1f", r.per1000(r.lost.sum())))
		text(visitsEnd, baseline, right, r.Visits)
		text(rebootsEnd, baseline, right, r.ManualReboots)
	}
	for c, name := range causeNames {
		x := float64(barLeft + c%legendColumns*(width-barLeft)/legendColumns)
		y := legendTop + c/legendColumns*barSize
		box(x, y-10, 12, 12, causeColors[c])
		text(x+18, y, grey, name)
	}
	return b.String() + "</svg>\n"
}
