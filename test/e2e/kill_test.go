package e2e

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/property"
	"github.com/fettle-dev/fettle/test/tier"
)

// roundsPerNode keeps a node's checks below the six changes at which they count as flapping.
const roundsPerNode = 4

// TestKillAtAnyMoment breaks or repairs a node and kills the agent, the controller or both at a random moment. Once they
// have restarted, the conditions and taints must match the node. FETTLE_KILLS sets the number of rounds.
func TestKillAtAnyMoment(t *testing.T) {
	t.Parallel()
	rounds := tier.Rounds(t, "FETTLE_KILLS", roundsPerNode, 50)
	for first := 0; first < rounds; first += roundsPerNode {
		t.Run(fmt.Sprintf("from round %d", first), func(t *testing.T) {
			t.Parallel()
			s := stack.ForTest(t, stack.Options{Nodes: []string{"one", "bystander"}})
			must.NoError(t, s.ControlPlane.Apply(t.Context(), s.Path("deploy/examples")))
			n := s.Node("one")
			await.For(t, "both nodes to be healthy", matches(s, n, false))
			random := property.Rand(t)
			for round := first; round < min(first+roundsPerNode, rounds); round++ {
				killRound(t, s, n, random, round)
			}
		})
	}
}

// killRound breaks the node in even rounds and repairs it in odd ones. Any three rounds in a row have all three kinds of kill.
func killRound(t *testing.T, s *stack.Stack, n *stack.Node, random *rand.Rand, round int) {
	t.Helper()
	ctx := t.Context()
	broken, who := round%2 == 0, []string{"agent", "controller", "both"}[round%3]
	if broken {
		must.NoError(t, n.BreakCNI(ctx))
	} else {
		must.NoError(t, n.RepairCNI(ctx))
	}
	// The agent confirms a change before it publishes it, so a delay from here would seldom hit the publication.
	since := "the change"
	if random.IntN(3) > 0 {
		since = "the agent noticed the change"
		awaitLocalStatus(t, n, broken)
	}
	delay := time.Duration(random.Int64N(int64(1500 * time.Millisecond)))
	time.Sleep(delay) // the moment of the kill is the subject
	if who != "controller" {
		must.NoError(t, n.KillAgent(ctx))
	}
	if who != "agent" {
		must.NoError(t, s.ReplaceController())
	}
	what := fmt.Sprintf("round %d (broken: %t): %s killed %s after %s", round, broken, who, delay, since)
	await.For(t, what, matches(s, n, broken))
	if err := stack.Holds(ctx, 500*time.Millisecond, matches(s, n, broken)); err != nil {
		t.Fatalf("%s: the result was right and then changed: %v", what, err)
	}
}

// awaitLocalStatus waits until the agent's status file shows the broken CNI configuration, or no longer shows it. It polls
// inside the machine, which reacts faster than stack.Await.
func awaitLocalStatus(t *testing.T, n *stack.Node, broken bool) {
	t.Helper()
	loop := "while"
	if broken {
		loop = "until"
	}
	_, err := n.Machine.Exec(t.Context(), "timeout", "3m", "sh", "-c", loop+` grep -qE '"verdict": ?"fatal"' /run/fettle/status.json; do sleep 0.1; done`)
	must.NoError(t, err)
}

// matches checks that the conditions and taints of n are those of a broken or a healthy node, and that the bystander is healthy.
func matches(s *stack.Stack, n *stack.Node, broken bool) func(context.Context) error {
	status, reason := corev1.ConditionTrue, "OK"
	if broken {
		status, reason = corev1.ConditionFalse, "CNIConfigInvalid"
	}
	return await.All(
		s.Says(n.Name, fettlev1alpha1.ConditionNetworkReady, status, reason),
		s.Says(n.Name, fettlev1alpha1.ConditionHealthy, status, reason),
		s.Says(n.Name, fettlev1alpha1.ConditionStorageReady, corev1.ConditionTrue, "OK"),
		s.Tainted(n.Name, networkTaint, broken),
		s.Tainted(n.Name, storageTaint, false),
		s.HostReady(n.Name, metav1.ConditionTrue, fettlev1alpha1.ReasonHeartbeatReceived),
		networkHealthy(s, s.Node("bystander")),
	)
}
