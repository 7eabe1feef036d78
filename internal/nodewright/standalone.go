package nodewright

import (
	"fmt"
	"maps"
	"math"
	"path"
	"slices"
	"strings"

	"github.com/google/uuid"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/packages/format"
)

// uidNamespace must not change: directories on hosts are named after the UIDs that are derived from it.
var uidNamespace = uuid.MustParse("0b1f8a52-6a0d-4d1c-9f5e-5d1c2a3e7f10")

// UIDOf returns the UID of a NodeWright on a host without a cluster. The standard package uuid cannot derive a UUID from a name.
func UIDOf(name string) string { return uuid.NewSHA1(uidNamespace, []byte(name)).String() }

// ValidateStandalone returns all errors of a NodeWright for a host without a cluster.
func ValidateStandalone(nw *v1alpha1.NodeWright) field.ErrorList {
	all := validateMetadata(nw)
	all = append(all, Validate(nw)...)
	packages := field.NewPath("spec", "packages")
	for _, name := range slices.Sorted(maps.Keys(nw.Spec.Packages)) {
		all = append(all, ValidateLength(packages.Key(name), nw.Name, name, nw.Spec.Packages[name].Version)...)
		for i, v := range nw.Spec.Packages[name].Env {
			at := packages.Key(name).Child("env").Index(i).Child("valueFrom")
			if why := NoValue(v); why != "" && validateSource(at, v.ValueFrom, nil) == nil { // Validate has reported the others
				all = append(all, field.Forbidden(at, why))
			}
		}
	}
	return all
}

const (
	// maxFileName is the maximum length of a file or directory name in bytes (NAME_MAX on Linux).
	maxFileName = 255
	// MaxNameLength limits the name of a NodeWright, so that a unit name can also hold the package, stage, step and
	// attempt.
	MaxNameLength = 128
)

// ValidateLength reports names that are together too long for a directory name.
func ValidateLength(at *field.Path, nodeWright, name, version string) field.ErrorList {
	r := format.Resource{NodeWright: nodeWright, UID: UIDOf(nodeWright), Generation: math.MaxInt32, Package: name, Version: version}
	if over := len(r.ID()) - maxFileName; over > 0 {
		return field.ErrorList{field.Invalid(at, name, fmt.Sprintf("the NodeWright name, package name and version form a directory name that is too long by %d characters", over))}
	}
	return nil
}

func validateMetadata(nw *v1alpha1.NodeWright) field.ErrorList {
	var all field.ErrorList
	at := field.NewPath("metadata")
	switch errs := validation.IsDNS1123Subdomain(nw.Name); {
	case nw.Name == "":
		all = append(all, field.Required(at.Child("name"), "used to name directories on the host"))
	case len(errs) > 0:
		all = append(all, field.Invalid(at.Child("name"), nw.Name, strings.Join(errs, "; ")))
	case len(nw.Name) > MaxNameLength:
		all = append(all, field.TooLong(at.Child("name"), nw.Name, MaxNameLength))
	}
	for _, key := range slices.Sorted(maps.Keys(nw.Annotations)) {
		all = append(all, validateAnnotation(at.Child("annotations").Key(key), key, nw)...)
	}
	return all
}

// validateAnnotation validates an annotation that refers to a package.
func validateAnnotation(at *field.Path, key string, nw *v1alpha1.NodeWright) field.ErrorList {
	var all field.ErrorList
	value := nw.Annotations[key]
	image, isImage := strings.CutPrefix(key, ImageFileAnnotation)
	inhibited, isInhibit := strings.CutPrefix(key, InhibitAnnotation)
	if !isImage && !isInhibit {
		return nil
	}
	name := image
	if isInhibit {
		name = inhibited
	}
	if _, exists := nw.Spec.Packages[name]; !exists {
		all = append(all, field.Invalid(at, name, "no such package in spec.packages"))
	}
	if isImage && (!path.IsAbs(value) || path.Clean(value) != value) {
		all = append(all, field.Invalid(at, value, "must be an absolute path"))
	}
	if isInhibit && value != "true" && value != "false" {
		all = append(all, field.NotSupported(at, value, []string{"true", "false"}))
	}
	return all
}

// NoValue returns why an environment variable has no value on a host without a cluster, or "" if it has one.
func NoValue(v v1alpha1.EnvVar) string {
	switch from := v.ValueFrom; {
	case from == nil, IsOptional(from), from.ResourceFieldRef != nil:
		return ""
	case from.FieldRef != nil && from.FieldRef.FieldPath == NodeNameField:
		return ""
	case from.FieldRef != nil:
		return fmt.Sprintf("pod field %q does not exist on a host; only %s is supported", from.FieldRef.FieldPath, NodeNameField)
	case from.SecretKeyRef != nil, from.ConfigMapKeyRef != nil:
		return "Secrets and ConfigMaps are not available without a cluster; use a file that only root can read, or set value"
	}
	return "pod and volume sources are not available on a host; set value instead"
}
