package survey

import (
	"testing"

	"hopwire/internal/manage"
)

func TestAPeerWithLimitedPermissionsDoesNotLearnTheMemberOfAClient(t *testing.T) {
	x := &manage.Explanation{Rows: []manage.ExplanationRow{{Member: "mq2:61619"}}}
	redactExplanation(x)
	if got := x.Rows[0].Member; got != "" {
		t.Errorf("member = %q, want none", got)
	}
}
