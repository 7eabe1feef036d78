package main

import (
	"archive/tar"
	"compress/gzip"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/prometheus/procfs"

	"github.com/fettle-dev/fettle/internal/packages/image"
	"github.com/fettle-dev/fettle/test/bench/figures"
)

// unpackCommand is the subcommand that unpacks an image into a store and prints a childResult. It runs in a child
// process.
const unpackCommand = "unpack-here"

// unpackResults holds the medians of the duration, the ratio to tar's duration, and the peak resident memory in MiB.
type unpackResults struct {
	took     time.Duration
	ratio    float64
	resident float64
}

// childResult is the JSON output of the child process.
type childResult struct {
	Took     time.Duration
	Resident float64
}

func measureUnpacking(ctx context.Context, dir string, o options) (f unpackResults, err error) {
	blob := filepath.Join(dir, "layer.tar.gz")
	if err := writeLayer(blob, o.mib); err != nil {
		return f, err
	}
	layer, err := tarball.LayerFromFile(blob)
	if err != nil {
		return f, err
	}
	built, err := imageOf(layer)
	if err != nil {
		return f, err
	}
	path, err := layout.Write(filepath.Join(dir, "layout"), empty.Index)
	if err != nil {
		return f, err
	}
	if err := path.AppendImage(built); err != nil {
		return f, err
	}
	var took []time.Duration
	var ratios, resident []float64
	for range o.rounds {
		ours, err := unpackInChild(ctx, string(path), filepath.Join(dir, "store"))
		if err != nil {
			return f, err
		}
		theirs, err := withTar(ctx, blob, filepath.Join(dir, "tar"))
		if err != nil {
			return f, err
		}
		took, ratios, resident = append(took, ours.Took), append(ratios, ours.Took.Seconds()/theirs.Seconds()), append(resident, ours.Resident)
	}
	return unpackResults{figures.Median(took), figures.Median(ratios), figures.Median(resident)}, nil
}

// writeLayer writes a layer of 1 MiB files. Half of each file is incompressible.
func writeLayer(path string, mib int) (err error) {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	z, err := gzip.NewWriterLevel(f, gzip.BestSpeed)
	if err != nil {
		return err
	}
	w := tar.NewWriter(z)
	content := make([]byte, 1<<20)
	for i := range mib {
		if _, err := rand.Read(content[:len(content)/2]); err != nil {
			return err
		}
		header := &tar.Header{Name: fmt.Sprintf("d%d/f%d", i%16, i), Mode: 0o644, Size: int64(len(content)), Uid: os.Getuid(), Gid: os.Getgid()}
		if err := w.WriteHeader(header); err != nil {
			return err
		}
		if _, err := w.Write(content); err != nil {
			return err
		}
	}
	return errors.Join(w.Close(), z.Close())
}

// unpackInChild re-executes this binary with unpackCommand.
func unpackInChild(ctx context.Context, layout, store string) (t childResult, err error) {
	defer func() { err = errors.Join(err, os.RemoveAll(store)) }()
	self, err := os.Executable()
	if err != nil {
		return t, err
	}
	cmd := exec.CommandContext(ctx, self, unpackCommand, layout, store)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return t, fmt.Errorf("unpack: %w", err)
	}
	return t, json.Unmarshal(out, &t)
}

func unpackHere(layout, store string) {
	t, err := unpack(layout, store)
	if err == nil {
		err = json.NewEncoder(os.Stdout).Encode(t)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "unpack:", err)
		os.Exit(1)
	}
}

func unpack(layout, store string) (t childResult, err error) {
	s, err := image.Open(store, image.DefaultLimits)
	if err != nil {
		return t, err
	}
	found, err := image.FromFile(layout, image.Reference{Repository: "bench.invalid/image", Version: "1.0.0"})
	if err != nil {
		return t, err
	}
	began := time.Now()
	if _, err := s.Unpack(context.Background(), found, image.Hooks{}); err != nil {
		return t, err
	}
	t.Took = time.Since(began)
	self, err := procfs.Self()
	if err != nil {
		return t, err
	}
	status, err := self.NewStatus()
	t.Resident = float64(status.VmHWM) / (1 << 20)
	return t, err
}

// withTar unpacks the same layer with tar and, like the store, syncs it to disk.
func withTar(ctx context.Context, blob, into string) (took time.Duration, err error) {
	if err := os.Mkdir(into, 0o700); err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(into)) }()
	began := time.Now()
	cmd := exec.CommandContext(ctx, "sh", "-c", `tar -xzf "$1" -C "$2" && sync -f "$2"`, "sh", blob, into)
	cmd.Stdout, cmd.Stderr = io.Discard, os.Stderr
	if err := cmd.Run(); err != nil {
		return 0, fmt.Errorf("tar: %w", err)
	}
	return time.Since(began), nil
}
