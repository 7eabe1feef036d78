package helm

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

var (
	advisedValues  = regexp.MustCompile(`(?s)add these values[^\n]*\n\n(.*?)\n\nT`)
	advisedCommand = regexp.MustCompile(`(?m)^    kubectl (.*?)(?: --patch='([^']*)')?$`)
)

// Advice is what the chart asks of a user before it adopts existing objects or drops a removed setting.
type Advice struct {
	// Values is YAML.
	Values string
	// Commands are the arguments of kubectl commands.
	Commands [][]string
	Force    bool
}

// AdviceIn reads the advice in a message of Helm.
func AdviceIn(message string) Advice {
	advice := Advice{Force: strings.Contains(message, "try again with --force-conflicts")}
	if found := advisedValues.FindStringSubmatch(message); found != nil {
		advice.Values = found[1]
	}
	for _, found := range advisedCommand.FindAllStringSubmatch(message, -1) {
		args := strings.Fields(found[1])
		if found[2] != "" {
			args = append(args, "--patch="+found[2])
		}
		advice.Commands = append(advice.Commands, args)
	}
	return advice
}

// InstallAsAdvised is Install for a user who follows the chart's advice, and then tries once more.
func (c *Client) InstallAsAdvised(ctx context.Context, flags ...string) (Advice, error) {
	err := c.Install(ctx, flags...)
	if err == nil || !strings.Contains(err.Error(), "Then try again") {
		return Advice{}, err
	}
	advice := AdviceIn(err.Error())
	for _, command := range advice.Commands {
		if _, err := c.plane.Kubectl(ctx, command...); err != nil {
			return advice, err
		}
	}
	values := filepath.Join(c.plane.Dir(), "advised-values.yaml")
	if err := os.WriteFile(values, []byte(advice.Values+"\n"), 0o600); err != nil {
		return advice, err
	}
	if advice.Force {
		flags = append(flags, "--force-conflicts")
	}
	return advice, c.Install(ctx, append(flags, "--values="+values)...)
}
