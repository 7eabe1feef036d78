package bundle

import (
	"archive/tar"
	"cmp"
	"compress/gzip"
	"fmt"
	"io"
	"path"
	"time"

	"sigs.k8s.io/yaml"

	"github.com/fettle-dev/fettle/internal/text"
)

const (
	// summaryRoom is the part of the size limit that is kept for the summary. maxProblems and maxProblem keep it below that.
	summaryRoom             = 48 << 10
	maxProblems, maxProblem = 80, 400
	// share is the fraction of the size limit that one file may take.
	share = 8
)

// archive writes a .tar.gz whose files stay within a total size.
type archive struct {
	zip *gzip.Writer
	tar *tar.Writer
	dir string
	at  time.Time
	// left is the number of bytes that further files may take, and perFile the limit for one.
	left, perFile int64
	summary       summary
	// err is the first write error.
	err error
}

func newArchive(to io.Writer, dir string, at time.Time, limit int64) *archive {
	zip := gzip.NewWriter(to)
	return &archive{zip: zip, tar: tar.NewWriter(zip), dir: dir, at: at, left: limit - summaryRoom, perFile: limit / share, summary: summary{Problems: []string{}}}
}

// room returns the number of bytes that the next file may have.
func (a *archive) room() int { return int(min(a.left, a.perFile)) }

// problem records that something is missing.
func (a *archive) problem(format string, args ...any) {
	if len(a.summary.Problems) < maxProblems {
		a.summary.Problems = append(a.summary.Problems, text.Truncate(fmt.Sprintf(format, args...), maxProblem))
	}
}

// add adds a file. If it is too large, only its end is kept.
func (a *archive) add(name string, content []byte) {
	if over := len(content) - a.room(); over > 0 {
		a.problem("%s: the first %d bytes are left out; raise --max-size", name, over)
		content = content[over:]
	}
	a.left -= int64(len(content))
	a.summary.Files = append(a.summary.Files, name)
	a.write(name, content)
}

func (a *archive) write(name string, content []byte) {
	err := a.tar.WriteHeader(&tar.Header{Name: path.Join(a.dir, name), Mode: 0o600, Size: int64(len(content)), ModTime: a.at})
	if err == nil {
		_, err = a.tar.Write(content)
	}
	a.err = cmp.Or(a.err, err)
}

// finish adds the summary and closes the archive.
func (a *archive) finish() (summary, error) {
	a.summary.Files = append(a.summary.Files, "summary.yaml")
	encoded, err := yaml.Marshal(a.summary)
	a.write("summary.yaml", encoded)
	if err = cmp.Or(err, a.err, a.tar.Close(), a.zip.Close()); err != nil {
		return summary{}, fmt.Errorf("write the archive: %w", err)
	}
	return a.summary, nil
}
