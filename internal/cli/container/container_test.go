package container

import (
	"os"
	"strings"
	"testing"

	"hopwire/test/kit/must"
)

func TestTheUserOfTheMetricsHasOnlyTheRoleThatSeesNoMessage(t *testing.T) {
	e := &Environment{metricsPassword: "x"}
	text := string(must.Get(os.ReadFile(must.Get(e.WriteWebUsers(t.TempDir()))(t)))(t))
	if user, roles, _ := strings.Cut(text, ","); !strings.HasPrefix(user, "metrics: ") ||
		roles != " hopwire-monitor\n" {
		t.Errorf("the file of users is %q", text)
	}
}
