// Package strictyaml decodes YAML into structs. It rejects anything that it does not recognize, and reports each error
// with its location.
//
// It reads the syntax that kubectl reads: YAML with aliases, merge keys and tags, and JSON, in UTF-8 or UTF-16.
//
// Struct fields use these tags:
//
//	key      the YAML key; a field without it is not decoded
//	doc      description of the key, as a clause
//	min,max  inclusive limits of a number, duration or size, in the same format as the value
//	oneof    comma-separated list of allowed strings
//	is       "abspath": an absolute path without ".." elements
//	default  description of a default that depends on other keys
//	secret   "true": the value is never printed
//	restart  "true": a change takes effect only after a restart
//
// Fields can be strings, booleans, integers, time.Duration, types with UnmarshalText, lists of these, and structs. A
// struct checks constraints between its keys in a Validate method. The package does not depend on any specific
// configuration.
package strictyaml
