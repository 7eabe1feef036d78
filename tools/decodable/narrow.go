package main

import (
	"math"
	"strings"
)

const (
	hourMinute = `([01][0-9]|2[0-3]):[0-5][0-9]`
	afterYear  = `-[0-9]{2}-[0-9]{2}T` + hourMinute + `:[0-5][0-9](\.[0-9]{1,9})?`
	// timePattern is RFC 3339 as Go parses it. After conversion to UTC, the year must still have four digits, and the
	// time must not be Go's zero time, which is encoded as null. The format date-time checks that the day exists.
	timePattern = `^([1-8][0-9]{3}` + afterYear + `(Z|[+-]` + hourMinute + `)|9[0-9]{3}` + afterYear + `Z)$`

	// quantityPattern is controller-gen's pattern, restricted to integer exponents of at most two digits. Go expands
	// quantities to compare them, so a large exponent would exhaust memory.
	quantityPattern   = `^[+-]?([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]{1,2})?$`
	maxQuantityLength = 64
)

// narrow recursively narrows every schema in a part of a CRD.
func narrow(part any) {
	switch part := part.(type) {
	case []any:
		for _, item := range part {
			narrow(item)
		}
	case map[string]any:
		narrowSchema(part)
		for _, value := range part {
			narrow(value)
		}
	}
}

// narrowSchema narrows one schema, without recursion. A map that is not a schema has none of the relevant keys.
func narrowSchema(schema map[string]any) {
	format, _ := schema["format"].(string)
	pattern, _ := schema["pattern"].(string)
	switch isIntOrString := schema["x-kubernetes-int-or-string"] == true; {
	case format == "date-time":
		// The API server also accepts an array for a string with a format. These contradictory limits reject every
		// array.
		schema["pattern"], schema["minItems"], schema["maxItems"] = timePattern, 1, 0
	case isIntOrString && strings.Contains(pattern, "[KMGTPE]i"):
		schema["pattern"], schema["maxLength"] = quantityPattern, maxQuantityLength
	case isIntOrString:
		schema["minimum"], schema["maximum"] = math.MinInt32, math.MaxInt32
	case format == "int32": // Kubernetes 1.34 does not validate an integer against its format
		setDefault(schema, "minimum", math.MinInt32)
		setDefault(schema, "maximum", math.MaxInt32)
	}
}

func setDefault(schema map[string]any, key string, value int) {
	if _, set := schema[key]; !set {
		schema[key] = value
	}
}
