package image

import (
	"context"
	"errors"
	"io"
	"slices"

	v1 "github.com/google/go-containerregistry/pkg/v1"
)

// refetcher reads one layer from a registry. If the transfer fails, it fetches the layer again, from the next endpoint if there is
// one, and skips what it has already returned. The unpacker thus sees one stream, and the layer's digest covers all that it wrote.
type refetcher struct {
	ctx   context.Context
	retry func(round int, f *Failure) bool
	// fetch opens the layer at an endpoint.
	fetch func(from *Image) (io.ReadCloser, error)
	// first is the first endpoint of a round, and current the one that is being tried.
	first, current *Image
	round          int
	// failures are those of this round. err is the one that has ended the transfer.
	failures []error
	err      error

	stream io.ReadCloser
	offset int64
}

// openLayer returns the content of a layer. open selects its form.
func (i *Image) openLayer(ctx context.Context, l v1.Layer, open func(v1.Layer) (io.ReadCloser, error), hooks Hooks) (io.ReadCloser, error) {
	if !i.isRemote {
		return open(l)
	}
	digest, err := l.Digest()
	if err != nil {
		return nil, err
	}
	fetch := func(from *Image) (io.ReadCloser, error) {
		l, err := from.content.LayerByDigest(digest)
		if err != nil {
			return nil, err
		}
		return open(l)
	}
	return &refetcher{ctx: ctx, retry: hooks.Retry, fetch: fetch, first: i, current: i}, nil
}

func (r *refetcher) Read(p []byte) (int, error) {
	for r.err == nil {
		n, err := r.read(p)
		r.offset += int64(n)
		if err == nil || err == io.EOF { //nolint:errorlint // io.Reader returns io.EOF unwrapped
			return n, err
		}
		_ = r.Close() // the transfer has failed already
		if r.err = r.recoverFrom(err); n > 0 {
			return n, nil
		}
	}
	return 0, r.err
}

func (r *refetcher) read(p []byte) (n int, err error) {
	if r.stream == nil {
		stream, err := r.fetch(r.current)
		if err == nil {
			r.stream = stream
			_, err = io.CopyN(io.Discard, stream, r.offset)
		}
		if err == io.EOF { //nolint:errorlint // as above
			err = io.ErrUnexpectedEOF
		}
		if err != nil {
			return 0, err
		}
	}
	return r.stream.Read(p)
}

// recoverFrom selects the endpoint for the next try. It returns an error if there is to be none.
func (r *refetcher) recoverFrom(err error) error {
	if r.ctx.Err() != nil || !slices.Contains([]string{Unreachable, Unauthorized, NotFound}, reasonOf(err)) {
		return err
	}
	r.failures = append(r.failures, err)
	if r.current.fallback != nil {
		next, err := r.current.fallback(r.ctx)
		if err == nil {
			r.current = next
			return nil
		}
		r.failures = append(r.failures, err)
	}
	all := combine(r.failures)
	mayPass := slices.ContainsFunc(r.failures, func(err error) bool { return reasonOf(err) == Unreachable })
	f, isFailure := errors.AsType[*Failure](newFailure(r.first.Name, all))
	if r.round++; !mayPass || !isFailure || r.retry == nil || !r.retry(r.round, f) {
		return all
	}
	r.current, r.failures = r.first, nil
	return nil
}

func (r *refetcher) Close() error {
	stream := r.stream
	if r.stream = nil; stream == nil {
		return nil
	}
	return stream.Close()
}
