package kmsg

import (
	"time"

	"golang.org/x/sys/unix"
)

// activityInterval is the time between two calls of activity.occurred. It also limits how often a busy log is dumped.
const activityInterval = time.Second

// activity notices that the kernel has logged something, which is much cheaper than dumping the log.
//
// It watches /proc/kmsg without reading it, because that would take the records away from a syslog daemon. If such a daemon
// reads a record first, the event is lost and the next poll finds the record.
type activity struct{ file, epoll int }

// watchActivity returns nil if /proc/kmsg cannot be watched.
func watchActivity() *activity {
	file, err := unix.Open("/proc/kmsg", unix.O_RDONLY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil
	}
	a := &activity{file: file}
	if a.epoll, err = unix.EpollCreate1(unix.EPOLL_CLOEXEC); err == nil {
		// The file stays readable, so only an edge-triggered watch tells when there is more.
		err = unix.EpollCtl(a.epoll, unix.EPOLL_CTL_ADD, file, &unix.EpollEvent{Events: unix.EPOLLIN | unix.EPOLLET})
	}
	if err != nil {
		a.close()
		return nil
	}
	return a
}

// occurred reports whether the kernel may have logged something since the previous call. It does not block.
func (a *activity) occurred() bool {
	var events [1]unix.EpollEvent
	n, _ := unix.EpollWait(a.epoll, events[:], 0) // after an error, the next poll finds the records
	return n > 0
}

func (a *activity) close() {
	if a != nil {
		_, _ = unix.Close(a.epoll), unix.Close(a.file) // nothing was written
	}
}
