// Package gpureport has what nodeagent and the kubectl plugin share about the load test of the GPUs: its flag and its table.
package gpureport

import (
	"errors"
	"fmt"
	"strings"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// ValidateDuration returns the error of the flag --duration.
func ValidateDuration(duration time.Duration) error {
	if duration < fettlev1alpha1.MinGPUTestDuration || duration > fettlev1alpha1.MaxGPUTestDuration {
		return errors.New("--duration must be from 1s to 4h")
	}
	return nil
}

// Table returns the GPUs of a result as a table for terminal.Print, which ends with a blank line. It is empty if there are none.
func Table(r *fettlev1alpha1.GPUTestResult) string {
	if len(r.GPUs) == 0 {
		return ""
	}
	var table strings.Builder
	table.WriteString("GPU\tRESULT\tMEMORY\tHOST IN/OUT\tPEER\tINT/FP32/FP64/TENSOR\tWATTS\tDETAIL\n")
	for _, g := range r.GPUs {
		f := g.Figures
		fmt.Fprintf(&table, "%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\n", cell(g.Address), g.Result, figures(1, " GB/s", f.MemoryGBps),
			figures(1000, " GB/s", f.FromHostMBps, f.ToHostMBps), figures(1000, " GB/s", f.ToPeerMBps),
			figures(1000, " TOPS", f.IntegerGOPS, f.FP32GFLOPS, f.FP64GFLOPS, f.TensorGFLOPS), figures(1, "", f.Watts), cell(g.Message))
	}
	return table.String() + "\n"
}

// cell keeps a node's text from starting another column or row.
func cell(s string) string { return strings.Join(strings.Fields(s), " ") }

// figures joins values in a unit that is divisor times theirs. A value that was not measured is a dash.
func figures(divisor float64, unit string, values ...int32) string {
	if values[0] == 0 {
		return "-"
	}
	texts := make([]string, len(values))
	for i, value := range values {
		switch scaled := float64(value) / divisor; {
		case value == 0:
			texts[i] = "-"
		case scaled < 10:
			texts[i] = fmt.Sprintf("%.1f", scaled)
		default:
			texts[i] = fmt.Sprintf("%.0f", scaled)
		}
	}
	return strings.Join(texts, "/") + unit
}
