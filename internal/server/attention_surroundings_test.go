package server

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
	"hopwire/internal/store/disk/integrity"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

func TestTheSurroundingsOfABrokerNeedAttentionWhileTheyAreWrong(t *testing.T) {
	t.Parallel()
	b := run(t, `dataDirectory="`+t.TempDir()+`"`, `<persistenceAdapter><kahaDB directory="`+
		t.TempDir()+`" lockKeepAlivePeriod="0"/></persistenceAdapter><transportConnectors>
		<transportConnector uri="tcp://127.0.0.1:0"/></transportConnectors>`,
		Options{NoControl: true, NoHistory: true})
	expect := func(severity, text string, want bool) {
		t.Helper()
		wait.For(t, wait.Timeout, fmt.Sprint(text, " = ", want), func() (string, bool) {
			all := must.Get(b.Attention(t.Context(), operate.AttentionQuery{Local: true}))(t).Findings
			return fmt.Sprint(all), want == slices.ContainsFunc(all, func(f operate.Finding) bool {
				return f.Severity == severity && strings.Contains(f.Text, text)
			})
		})
	}

	content := must.Get(os.ReadFile(b.file))(t)
	must.OK(t, os.WriteFile(b.file, content[:len(content)/2], 0o600))
	expect(manage.Warning, "no longer loads", true)
	must.OK(t, os.WriteFile(b.file, content, 0o600))
	expect(manage.Warning, "no longer loads", false)

	for _, isBlocked := range []bool{true, false} {
		b.writesBlocked.Store(isBlocked)
		expect(manage.Critical, "refuses all writes", isBlocked)
	}

	expect(manage.Critical, "lock file is gone", false)
	must.OK(t, os.Remove(filepath.Join(b.DataFolder(), integrity.LockName)))
	expect(manage.Critical, "lock file is gone", true)
}
