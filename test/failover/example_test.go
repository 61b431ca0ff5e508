package failover

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/kit/need"
	"hopwire/test/kit/rundir"
)

func TestTheExampleShowsATakeover(t *testing.T) {
	t.Parallel()
	programs := need.PostgreSQL(t)
	cmd := exec.CommandContext(t.Context(), "../../examples/ha/run.sh")
	cmd.Env = append(rundir.Environ(t), "DATABASE_URL=", "HOPWIRE="+broker.Command(t).Path,
		"PATH="+programs+":"+os.Getenv("PATH"), "LEASE=8000") // enough for a busy machine
	for _, name := range []string{"PORT_A", "PORT_B", "PORT_DATABASE"} {
		cmd.Env = append(cmd.Env, fmt.Sprint(name, "=", broker.FreePort(t)))
	}
	out, err := cmd.CombinedOutput()
	if err != nil || !strings.HasSuffix(string(out), "No message was lost or duplicated.\n") {
		t.Errorf("%v:\n%s", err, out)
	}
}
