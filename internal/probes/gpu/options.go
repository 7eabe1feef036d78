package gpu

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/fettle-dev/fettle/internal/host/nvidia"
)

// validateAddresses reports the entries of list that are not PCI addresses.
func validateAddresses(list []string, key string, report func(what, allowed string, keys ...string)) {
	for i, text := range list {
		if _, err := nvidia.ParseAddress(text); err != nil {
			report(fmt.Sprintf("%q is not a valid PCI address", text), "a PCI address as shown by lspci -D, e.g. 0000:17:00.0", fmt.Sprintf("%s[%d]", key, i))
		}
	}
}

// unwrapPathError returns the cause of an *fs.PathError, or err itself.
func unwrapPathError(err error) error {
	if at, ok := errors.AsType[*fs.PathError](err); ok {
		return at.Err
	}
	return err
}
