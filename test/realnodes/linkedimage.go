package realnodes

import (
	"context"
	"fmt"
	"os/exec"
	"path"
)

// packLinked writes the image $1 to the tarball $2. The other arguments are those of pushLinked. ldd finds nothing in a script.
const packLinked = `tag=$1 archive=$2
shift 2
files=$(for program; do
	file=$program
	[[ $file == /* ]] || file=$(type -P "$program")
	echo "--file $(readlink -f "$file")=/usr/bin/${program##*/}"
	for library in $(ldd "$file" | grep -o '/[^ ]*'); do echo "--file $(readlink -f "$library")=$library"; done
done | sort -u)
bin/tools/image --output "$archive" --tag "$tag" --entrypoint "/usr/bin/${1##*/}" $files`

// pushLinked pushes an image that has programs of the host in /usr/bin, and the libraries that they link. A program is an absolute
// path or a name in PATH. The first one is the entrypoint.
func (c *Cluster) pushLinked(ctx context.Context, tag string, programs ...string) error {
	archive := c.dir.Join(path.Base(programs[0]) + ".tar")
	pack := exec.CommandContext(ctx, "bash", append([]string{"-e", "-o", "pipefail", "-c", packLinked, "bash", tag, archive}, programs...)...)
	pack.Dir = c.Path(".")
	if out, err := pack.CombinedOutput(); err != nil {
		return fmt.Errorf("pack image %s: %w\n%s", tag, err, out)
	}
	return c.Push(ctx, archive, tag)
}
