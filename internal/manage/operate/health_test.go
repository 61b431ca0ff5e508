package operate

import (
	"strings"
	"testing"

	"hopwire/internal/manage"
)

func TestHealthNamesWhatIsSlowOnEachStore(t *testing.T) {
	group := func(slowMs int64) *manage.Group {
		return &manage.Group{SpareVoters: 1, Members: []manage.Member{
			{Address: "b:1", Condition: manage.MemberOK, SlowWriteMs: slowMs}}}
	}
	for want, s := range map[string]*manage.Status{
		"": {DataFolder: "/data"},

		"the disk of /data is slow: a write takes 210ms": {DataFolder: "/data", SlowWriteMs: 210},
		"the database is slow: a write takes 1.5s":       {Database: "db", SlowWriteMs: 1500},
		"the group is slow: a write takes 210ms":         {Group: group(0), SlowWriteMs: 210},
		"member b:1 has a slow disk: a write takes 2s":   {Group: group(2000), SlowWriteMs: 2100},
	} {
		s.Connectors = []manage.Connector{{}}
		h := HealthOf(s)
		got, _, _ := strings.Cut(strings.Join(h.Warnings, "\n"), "; check")
		if got != want || len(h.Warnings) > 1 || !h.Healthy {
			t.Errorf("%+v, want the warning %q", h, want)
		}
	}
}
