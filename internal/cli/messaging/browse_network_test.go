package messaging

import (
	"strings"
	"testing"

	"hopwire/internal/cli/target"
)

// A script may use admin/env.sh for other commands, and browse the broker of its own machine.
func TestTheClustersVariableDoesNotChangeWhichBrokerIsBrowsed(t *testing.T) {
	for _, c := range []struct {
		name, adminURL, clientURL string
		hasNote                   bool
	}{
		{"a cluster", "https://127.0.0.1:1", LocalURL, true},
		{"a cluster and a client's URL", "https://127.0.0.1:1", "tcp://127.0.0.1:2", false},
		{"no cluster", "", LocalURL, false},
	} {
		t.Setenv(urlVariable, "")
		t.Setenv(target.AdminURLVariable, c.adminURL)
		b := &Browse{URL: c.clientURL}
		if _, isManaged, err := b.selection(); isManaged || b.AllBrokers || err != nil {
			t.Errorf("%s: isManaged = %v, %v; want a client's browse", c.name, isManaged, err)
		}
		var note strings.Builder
		b.noteCluster(&note)
		if strings.Contains(note.String(), "add --all-brokers") != c.hasNote {
			t.Errorf("%s: the note is %q", c.name, &note)
		}
	}
}
