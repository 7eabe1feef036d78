package unixgrpc

import (
	"context"
	"errors"
	"net"
	"os"
)

// WatchLosses calls lost whenever a server closes a connection, until ctx is done. lost must not block.
func (c *Connections) WatchLosses(ctx context.Context, lost func()) {
	c.watchers.Store(&lost, nil)
	defer c.watchers.Delete(&lost)
	<-ctx.Done()
}

func (c *Connections) lost() {
	for watcher := range c.watchers.Range {
		if lost, ok := watcher.(*func()); ok {
			(*lost)()
		}
	}
}

// watchedConn reports that its peer has closed it. gRPC reads all the time, so that is noticed at once.
type watchedConn struct {
	net.Conn
	lost func()
}

func (c watchedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if err != nil && !errors.Is(err, net.ErrClosed) && !errors.Is(err, os.ErrDeadlineExceeded) {
		c.lost()
	}
	return n, err
}
