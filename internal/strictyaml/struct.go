package strictyaml

import (
	"fmt"
	"reflect"
	"slices"
)

// Validator is implemented by structs that have constraints between several keys.
type Validator interface {
	// Validate calls report for each violation, with all keys that are involved. Keys are relative to the struct, e.g.
	// "env[2]" for a list item. The error is located at the first key that was set. It is dropped if the value of any
	// of the keys was rejected.
	Validate(report func(problem, allowed string, keys ...string))
}

// Validate runs the Validate methods of a struct and of its nested structs.
func (d *Decoder) Validate(pointer any) { d.validate("", reflect.ValueOf(pointer).Elem()) }

// ValidateAt is like Validate, for structs whose keys were decoded under prefix.
func (d *Decoder) ValidateAt(prefix string, pointers ...any) {
	for _, p := range pointers {
		d.validate(prefix, reflect.ValueOf(p).Elem())
	}
}

// keyedField is a struct field that has a key tag.
type keyedField struct {
	key   string
	value reflect.Value
	tag   reflect.StructTag
}

// keyedFields returns the fields of a struct that have a key tag, in order. It includes the fields of embedded structs.
func keyedFields(v reflect.Value) []keyedField {
	all := make([]keyedField, 0, v.NumField())
	for i := range v.NumField() {
		field := v.Type().Field(i)
		switch key := field.Tag.Get("key"); {
		case key != "":
			all = append(all, keyedField{key: key, value: v.Field(i), tag: field.Tag})
		case field.Anonymous && isStruct(v.Field(i)):
			all = append(all, keyedFields(v.Field(i))...)
		}
	}
	return all
}

func (d *Decoder) validate(prefix string, v reflect.Value) {
	all := keyedFields(v)
	for _, f := range all {
		if isStruct(f.value) {
			d.validate(join(prefix, f.key), f.value)
		}
	}
	for _, f := range all {
		for j := 0; isList(f.value) && j < f.value.Len() && isStruct(f.value.Index(j)); j++ {
			d.validate(fmt.Sprintf("%s[%d]", join(prefix, f.key), j), f.value.Index(j))
		}
	}
	if validator, ok := reflect.TypeAssert[Validator](v.Addr()); ok {
		validator.Validate(func(problem, allowed string, keys ...string) {
			// A field whose value was rejected still has its previous value. An error about that would be misleading.
			if slices.ContainsFunc(keys, func(k string) bool { return d.isRejected(join(prefix, k)) }) {
				return
			}
			key, at := d.locate(prefix, keys)
			d.addError(at, key, problem, allowed)
		})
	}
}

// locate chooses the key and location for an error that involves keys. It prefers the first key set outside the file,
// because the file may be valid by itself. Next come the first key set in the file, the enclosing mapping, and the
// whole file. A list item without a location uses that of its list.
func (d *Decoder) locate(prefix string, keys []string) (string, location) {
	for _, fromFile := range []bool{false, true} {
		for _, k := range keys {
			path := join(prefix, k)
			at, ok := d.locations[path]
			if list, item := parentList(path); !ok && item {
				at, ok = d.locations[list]
			}
			if ok && (at.line > 0) == fromFile {
				return path, at
			}
		}
	}
	key := prefix
	if len(keys) > 0 {
		key = join(prefix, keys[0])
	}
	for parent := prefix; parent != ""; parent = parentPath(parent) {
		if at, ok := d.locations[parent]; ok {
			return key, at
		}
	}
	return key, location{where: d.file}
}
