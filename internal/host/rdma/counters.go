package rdma

import (
	"errors"
	"strconv"
	"strings"
	"syscall"
)

// Counter returns a counter from a port's directory, such as counters/symbol_error, and whether it could be read.
func (r *Reader) Counter(p Port, name string) (uint64, bool) { return r.counter(p.file(name)) }

// counter does not repeat a read that the driver has rejected, because each one writes to the kernel log.
func (r *Reader) counter(file string) (uint64, bool) {
	if r.rejected[file] {
		return 0, false
	}
	content, err := r.host.ReadFile(file)
	if errors.Is(err, syscall.EINVAL) {
		r.rejected[file] = true
	}
	count, err := strconv.ParseUint(strings.TrimSpace(string(content)), 10, 64)
	return count, err == nil
}
