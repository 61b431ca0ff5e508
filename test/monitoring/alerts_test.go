package monitoring

import (
	"os/exec"
	"testing"

	"hopwire/test/kit/need"
)

func TestTheAlertsFireForTheirCausesOnly(t *testing.T) {
	t.Parallel()
	const cases = "testdata/alerts_test.yml"
	// Go's test cache notices only the files that this process reads.
	readFile(t, "monitoring/alerts.yml")
	readFile(t, "test/monitoring/"+cases)
	promtool := exec.CommandContext(t.Context(), need.Promtool(t), "test", "rules", cases)
	out, err := promtool.CombinedOutput()
	if err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
