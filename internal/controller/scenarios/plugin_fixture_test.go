package scenarios

import (
	"context"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/fettle-dev/fettle/internal/plugin"
	"github.com/fettle-dev/fettle/internal/plugin/session"
	"github.com/fettle-dev/fettle/test/simcluster"
)

// nodeNumber matches #3 and #all, which stand for the name of a node and the selector of the GPU nodes.
var nodeNumber = regexp.MustCompile(`#(\d+|all)`)

func (g *gpuFleet) withNames(text string) string {
	return nodeNumber.ReplaceAllStringFunc(text, func(match string) string {
		if i, err := strconv.Atoi(match[1:]); err == nil {
			return g.Name(i)
		}
		return "-l pool=" + g.name
	})
}

// fettle runs a command line of the plugin. It confirms the question, unless the line ends with "?". The output ends with the exit code.
func (g *gpuFleet) fettle(line string) string {
	line, declines := strings.CutSuffix(line, "?")
	answer := map[bool]string{false: "y\n", true: "n\n"}[declines]
	g.f.deliverWrites()
	var out strings.Builder
	s := session.New(session.DefaultProgram, strings.NewReader(answer), &out, &out)
	s.UseConfig(g.f.sim.Connect(simcluster.AdminUser).Config())
	root := plugin.New(s)
	root.SetArgs(strings.Fields(g.withNames(line)))
	code := s.Finish(g.t.Context(), "", root.ExecuteContext(g.t.Context()))
	g.t.Logf("$ %s\n%s", line, &out)
	return fmt.Sprintf("%sexit %d", &out, code)
}

// prints checks that a command prints the texts, and none of those that start with "!". It ignores line breaks and alignment.
func (g *gpuFleet) prints(line string, texts ...string) check {
	return func(context.Context) error {
		out := strings.Join(strings.Fields(g.fettle(line)), " ")
		for _, text := range texts {
			if text, unwanted := strings.CutPrefix(g.withNames(text), "!"); strings.Contains(out, text) == unwanted {
				return fmt.Errorf("%q prints %q: %t", line, text, unwanted)
			}
		}
		return nil
	}
}

// do runs a command that must succeed and print the texts.
func (g *gpuFleet) do(line string, texts ...string) {
	g.t.Helper()
	g.after(0, g.prints(line, append(texts, "exit 0")...))
}

// asks checks what a command prints before its question.
func (g *gpuFleet) asks(line string, texts ...string) {
	g.t.Helper()
	g.after(0, g.prints(line+"?", append(texts, "Continue? [y/N] error: canceled")...))
}
