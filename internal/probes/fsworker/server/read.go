package server

import (
	"errors"
	"io"
	"io/fs"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
)

func read(root, path string, limit int) (*File, error) {
	host, err := hostfs.Open(root)
	if err != nil {
		return nil, err
	}
	defer func() { _ = host.Close() }()
	resolved, err := host.Resolve(path)
	if err != nil {
		return nil, err
	}
	st, err := host.Stat(resolved)
	if err != nil {
		return nil, err
	}
	file := &File{Path: resolved, Mode: st.Mode(), Size: st.Size(), ModTime: st.ModTime()}
	if limit == 0 || !st.Mode().IsRegular() {
		return file, nil
	}
	f, err := host.Open(resolved)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	file.Content, err = io.ReadAll(io.LimitReader(f, int64(limit)))
	return file, err
}

// failedOp returns the name of the operation that caused err.
func failedOp(err error) string {
	if at, ok := errors.AsType[*fs.PathError](err); ok {
		return at.Op
	}
	return string(Read)
}
