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

func TestKnownDamageIsAProblemAndOneFinding(t *testing.T) {
	s := &manage.Status{StoreDamaged: true, Connectors: []manage.Connector{{}}}
	if h := HealthOf(s); h.Healthy || !strings.Contains(h.Problems[0].Text, "hopwire repair") {
		t.Errorf("health = %+v, want a problem that advises a repair", h)
	}
	if all := FindingsOf(s); len(all) != 1 || all[0].Reason != "CORRUPT" {
		t.Errorf("findings = %+v, want one with CORRUPT", all)
	}
}
