package execute

import (
	"log/slog"
	"os/exec"
	"testing"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

func TestStoredPackageDirsLoseTheWriteAccessOfOthers(t *testing.T) {
	tier.Root(t)
	dir := t.TempDir()
	shell := func(script string) string {
		cmd := exec.Command("sh", "-ec", script)
		cmd.Dir = dir
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		return string(out)
	}
	shell(`umask 0; mkdir -p packages/gpu/spool packages/gpu/pkg/steps; touch outside; cd packages/gpu/pkg
		printf 'sha256:1\nkey' >.fettle-laid; chmod 644 .fettle-laid; touch config.json steps/run steps/planted; chmod 777 steps/run
		ln -s ../../../outside link; ln -s /tmp/mine planted-link; chown -h 1000 steps/planted planted-link; chmod 4777 steps/planted
		mkdir -m 775 closed; mkdir closed/service; touch closed/service/data; chown -R 1000 closed/service`)
	host := must.Value(hostfs.Open(dir))
	defer host.Close()
	must.NoError(t, ProtectPackageDirs(host, "/packages", slog.New(slog.DiscardHandler)))
	must.NoError(t, ProtectPackageDirs(host, "/absent", nil))
	const want = `../../outside 666 0
pkg 755 0
pkg/.fettle-foreign 700 0
pkg/.fettle-foreign 700 0
pkg/.fettle-foreign/planted 4777 1000
pkg/.fettle-foreign/planted-link 777 1000
pkg/.fettle-laid 644 0
pkg/closed 755 0
pkg/closed/service 777 1000
pkg/closed/service/data 666 1000
pkg/config.json 644 0
pkg/link 777 0
pkg/steps 755 0
pkg/steps/run 755 0
spool 777 0

key`
	if got := shell(`cd packages/gpu; find * ../../outside -printf '%p %m %U\n' | sed 's/foreign-[0-9]*/foreign/' | LC_ALL=C sort; cat pkg/.fettle-laid`); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}
