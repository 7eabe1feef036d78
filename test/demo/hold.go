package main

import (
	"context"
	"fmt"
	"regexp"
	"strings"
)

const invitation = `
The cluster runs until you press Ctrl-C. The web view is at:

    %s

Its History tab draws what the faults have cost, and Tickets has the nodes that wait for a technician.

Cause a fault in another terminal, and then be the technician:

    export KUBECONFIG=%s PATH=%s:"$PATH"
    fettle-demo break gpu-c2 memory
    kubectl wait node/gpu-c2 --for=condition=repair.fettle.dev/Quarantined
    kubectl fettle why gpu-c2
    kubectl fettle ticket gpu-c2 --wait
    fettle-demo fix gpu-c2
    kubectl fettle wait gpu-c2

The faults are:
%s
`

var linkLine = regexp.MustCompile(`(?m)^http://\S+\n`)

// hold serves the web view, and keeps the cluster until ctx is done.
func (c *cluster) hold(ctx context.Context) error {
	view, err := c.startProcess("kubectl-fettle", "ui", "--group-by", rackLabel)
	if err != nil {
		return err
	}
	var link string
	hasLink := func(context.Context) (bool, error) {
		link = strings.TrimSpace(linkLine.FindString(view.LogTail()))
		return link != "", view.Failure()
	}
	if err := c.waitStep("the web view", hasLink)(ctx); err != nil {
		return err
	}
	fmt.Printf(invitation, link, quote(c.plane.Kubeconfig()), quote(c.searchPath()), faultList())
	select {
	case <-ctx.Done():
		return nil
	case <-c.controller.Done():
		return c.controller.Failure()
	}
}

func quote(word string) string { return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'" }
