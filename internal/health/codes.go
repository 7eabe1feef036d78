package health

import (
	"maps"
	"slices"
	"strings"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// MaxCodes is the maximum number of codes of one part. It matches the Host CRD.
const MaxCodes = 128

// Codes has the error codes of each part of a fault, such as Xid119, so that a silence can name one. It is a string with one part per
// line, so that a Result is comparable.
type Codes string

// NewCodes takes the codes of each part, where "" stands for no part. A part with more than MaxCodes gets none, so that only a
// silence of the reason covers it.
func NewCodes(byPart map[string]fettlev1alpha1.FaultCodes) Codes {
	var lines []string
	for _, part := range slices.Sorted(maps.Keys(byPart)) {
		if codes := mergeCodes(byPart[part]); len(codes) > 0 {
			lines = append(lines, string(NewSubjects(part))+"\t"+strings.Join(codes, " "))
		}
	}
	return Codes(strings.Join(lines, "\n"))
}

func mergeCodes(lists ...fettlev1alpha1.FaultCodes) fettlev1alpha1.FaultCodes {
	all := slices.Compact(slices.Sorted(slices.Values(slices.Concat(lists...))))
	if len(all) > MaxCodes {
		return nil
	}
	return all
}

func (c Codes) of(part string) fettlev1alpha1.FaultCodes {
	return strings.Fields(valueOf(string(c), part))
}

// valueOf returns what follows a part and a tab in one of the lines, or "".
func valueOf(lines, part string) string {
	for line := range strings.SplitSeq(lines, "\n") {
		if value, found := strings.CutPrefix(line, part+"\t"); found {
			return value
		}
	}
	return ""
}

// CodesByPart returns the value of HostCheck.Codes.
func (r Result) CodesByPart() (byPart map[string]fettlev1alpha1.FaultCodes) {
	if r.Codes == "" {
		return nil
	}
	byPart = map[string]fettlev1alpha1.FaultCodes{}
	for _, part := range r.parts() {
		if codes := r.Codes.of(part); len(codes) > 0 {
			byPart[part] = codes
		}
	}
	return byPart
}

// only returns the result with the parts and the codes of these faults.
func (r Result) only(faults ...fettlev1alpha1.HostFault) Result {
	byPart := map[string]fettlev1alpha1.FaultCodes{}
	for _, f := range faults {
		byPart[f.Part] = slices.Concat(byPart[f.Part], f.Codes)
	}
	r.Codes = NewCodes(byPart)
	return r.About(slices.Collect(maps.Keys(byPart))...)
}

// faults returns one fault of a check for each part of the result.
func (r Result) faults(check string) (all []fettlev1alpha1.HostFault) {
	for _, part := range r.parts() {
		all = append(all, fettlev1alpha1.HostFault{Check: check, Reason: r.Reason, Part: part, Codes: r.Codes.of(part)})
	}
	return all
}
