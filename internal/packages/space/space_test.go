package space_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/packages/space"
	"github.com/fettle-dev/fettle/test/smalldisk"
)

func TestCheck(t *testing.T) {
	kubelet, other := smalldisk.Tmpfs(t, "size=10000m,nr_inodes=1000"), smalldisk.Tmpfs(t, "size=10000m")
	boot := smalldisk.Tmpfs(t, "size=400m")
	need := func(dir string, mebibytes int64) space.Need {
		return space.Need{Dir: filepath.Join(dir, "not/there/yet"), Bytes: mebibytes << 20, Files: 1}
	}
	forRootDir := func(n space.Need) space.Need { n.ForRootDir = true; return n }
	for _, tc := range []struct {
		name  string
		needs []space.Need
		want  string
	}{
		{"down to the kubelet's threshold", []space.Need{need(kubelet, 8500)}, ""},
		{
			"needs on one file system add up", []space.Need{need(kubelet, 4000), need(other, 4000), forRootDir(need(kubelet, 4600))},
			"100 MiB are missing on the file system of " + kubelet + ": packages need 8600 MiB, and 10000 MiB are free, of which 1500 MiB must stay free " +
				"(15%, below which the kubelet evicts pods; another value of work.images.reserve overrides it)",
		},
		{"another file system, down to the reserve", []space.Need{need(other, 10000-512)}, ""},
		{"another file system, into the reserve", []space.Need{forRootDir(need(other, 9500))}, "12 MiB are missing on the file system of " + other},
		{"a small file system has no reserve for root_dir", []space.Need{forRootDir(need(boot, 400))}, ""},
		{"but its files must fit", []space.Need{forRootDir(need(boot, 401))}, "1 MiB are missing"},
		{"and it has one for images", []space.Need{need(boot, 1)}, "of which 512 MiB must stay free (work.images.reserve)"},
		{"nothing to write", []space.Need{{Dir: boot}}, ""},
		{"inodes", []space.Need{{Dir: kubelet, Files: 960}}, "11 inodes are missing"},
	} {
		err := space.Reserve{Bytes: space.DefaultReserve, Watched: []string{kubelet, "/absent"}, HostRoot: "/"}.Check(tc.needs...)
		if (err == nil) != (tc.want == "") || !strings.Contains(fmt.Sprint(err), tc.want) {
			t.Errorf("%s: got %v, want %q", tc.name, err, tc.want)
		}
	}
	if err := (space.Reserve{HostRoot: boot}).Check(need(boot, 401)); !strings.Contains(fmt.Sprint(err), "the file system of /: ") {
		t.Errorf("the error does not name the host's path: %v", err)
	}
}
