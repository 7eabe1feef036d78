package server

import (
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

// metricsHandler serves the agent's metrics and those of the Go runtime and the process.
// The latter are the reason to use client_golang, although it costs some memory.
func (s *Server) metricsHandler() http.Handler {
	registry := prometheus.NewRegistry()
	registry.MustRegister(collector{s}, collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return promhttp.HandlerFor(registry, promhttp.HandlerOpts{
		ErrorHandling: promhttp.ContinueOnError, ErrorLog: slog.NewLogLogger(s.o.Log.Handler(), slog.LevelDebug),
		DisableCompression: true, // a gzip writer takes about 1 MiB
	})
}

// collector implements prometheus.Collector. It derives all metrics of a scrape from one snapshot of the agent's status.
type collector struct{ server *Server }

func (m metric) desc() *prometheus.Desc { return prometheus.NewDesc(m.name, m.help, m.labels, nil) }

func (collector) Describe(out chan<- *prometheus.Desc) {
	for _, m := range metrics {
		out <- m.desc()
	}
}

func (c collector) Collect(out chan<- prometheus.Metric) {
	v := c.server.snapshot()
	for _, m := range metrics {
		desc := m.desc()
		if m.kind == histogram {
			histograms[m.name](v, func(s Histogram, labels ...string) {
				buckets := map[float64]uint64{}
				for i, bound := range s.Bounds {
					buckets[bound] = s.Cumulative[i]
				}
				out <- prometheus.MustNewConstHistogram(desc, s.Count, s.Sum.Seconds(), buckets, validUTF8(labels)...)
			})
			continue
		}
		valueType := prometheus.GaugeValue
		if m.kind == counter {
			valueType = prometheus.CounterValue
		}
		m.read(v, func(value float64, labels ...string) {
			out <- prometheus.MustNewConstMetric(desc, valueType, value, validUTF8(labels)...)
		})
	}
}

// validUTF8 replaces invalid bytes in label values, in place. The client library rejects them.
func validUTF8(labels []string) []string {
	for i := range labels {
		labels[i] = strings.ToValidUTF8(labels[i], "\uFFFD")
	}
	return labels
}

// DescribeMetrics writes the table of metrics as Markdown.
func DescribeMetrics(w io.Writer) error {
	var b strings.Builder
	b.WriteString("| Metric | Type | Labels | Description |\n|---|---|---|---|\n")
	for _, m := range metrics {
		labels := "-"
		if len(m.labels) > 0 {
			labels = "`" + strings.Join(m.labels, "`, `") + "`"
		}
		fmt.Fprintf(&b, "| `%s` | %s | %s | %s |\n", m.name, m.kind, labels, m.help)
	}
	b.WriteString("\nThe agent also serves the standard `go_*` and `process_*` metrics of the Prometheus Go client.\n")
	_, err := io.WriteString(w, b.String())
	return err
}
