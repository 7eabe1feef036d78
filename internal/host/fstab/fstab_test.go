package fstab

import (
	"path"
	"reflect"
	"slices"
	"testing"
)

func TestParse(t *testing.T) {
	const content = `# <file system> <mount point>
UUID=0a3407de-014b-458b-b5c1-848e92a327a3 / ext4 errors=remount-ro 0 1
/dev/vdb	/mnt/with\040space/ xfs	defaults,noatime 0 2
/swap none swap sw 0 0
/dev/vdc none swap sw 0 0
server:/export /data nfs4 nofail,_netdev
tmpfs /tmp tmpfs
/dev/vdd /backup ext4 noauto
# /dev/vde /old ext4
nonsense
/dev/vdf relative ext4 defaults
`
	want := []Entry{
		{Source: "UUID=0a3407de-014b-458b-b5c1-848e92a327a3", Mountpoint: "/", FSType: "ext4", Options: []string{"errors=remount-ro"}},
		{Source: "/dev/vdb", Mountpoint: "/mnt/with space", FSType: "xfs", Options: []string{"defaults", "noatime"}},
		{Source: "server:/export", Mountpoint: "/data", FSType: "nfs4", Options: []string{"nofail", "_netdev"}},
		{Source: "tmpfs", Mountpoint: "/tmp", FSType: "tmpfs", Options: []string{"defaults"}},
		{Source: "/dev/vdd", Mountpoint: "/backup", FSType: "ext4", Options: []string{"noauto"}},
	}
	got := Parse(content)
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%+v", got)
	}
	var must, disks []string
	for _, e := range got {
		if e.MustBeMounted() {
			must = append(must, e.Mountpoint)
		}
		if e.OnDevice() {
			disks = append(disks, e.Mountpoint)
		}
	}
	if !slices.Equal(must, []string{"/", "/mnt/with space", "/tmp"}) || !slices.Equal(disks, []string{"/", "/mnt/with space", "/backup"}) {
		t.Errorf("must be mounted: %q; on disks: %q", must, disks)
	}
}

func FuzzParse(f *testing.F) {
	f.Add("# a comment\nUUID=1 / ext4 errors=remount-ro 0 1\n/dev/sdb\\040x /data\\134 xfs nofail\n\nnone swap swap sw\n")
	f.Fuzz(func(t *testing.T, content string) {
		for _, e := range Parse(content) {
			if !path.IsAbs(e.Mountpoint) || path.Clean(e.Mountpoint) != e.Mountpoint || len(e.Options) == 0 {
				t.Errorf("%+v", e)
			}
			_, _ = e.OnDevice(), e.MustBeMounted()
		}
	})
}
