package reasons

import "testing"

func TestWithoutCommandsKeepsTheFacts(t *testing.T) {
	accept := Agent.Run("if this is intended", "inventory accept").Clause()
	for message, want := range map[string]string{
		"":                                 "",
		"7 of 8 GPUs" + accept:             "7 of 8 GPUs",
		"a" + accept + "; also b" + accept: "a; also b",
		"a" + accept + "\nb":               "a\nb",
		"a storm" + FindSilence.Clause():   "a storm",
		"failed; last run: 3 errors":       "failed; last run: 3 errors",
		"failed; see nodeagent status":     "failed; see nodeagent status",
	} {
		if got := WithoutCommands(message); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
