package metrics

import (
	"math"

	"hopwire/internal/manage"
)

func memberColumns(g *manage.Group) []column[manage.Member] {
	return []column[manage.Member]{
		{"ok", gauge, "1 while the member can be reached and keeps a copy of the store.",
			func(m *manage.Member) float64 { return flag(m.Condition == manage.MemberOK) }},
		{"ready", gauge, "1 while the member is ok, and would serve as the master does.",
			func(m *manage.Member) float64 { return flag(m.IsReady()) }},
		{"lag_writes", gauge, "Committed writes that the member lacks; NaN without a master.",
			func(m *manage.Member) float64 {
				if g.Master == "" {
					return math.NaN()
				}
				return float64(m.Lag)
			}},
		{"behind_seconds", gauge, "Time since the member was known to have all confirmed writes.",
			func(m *manage.Member) float64 { return secondsOrNaN(m.BehindMs) }},
		{"certificate_expiry_seconds", gauge, "Time until the member's certificate expires.",
			func(m *manage.Member) float64 { return secondsOrNaN(m.CertificateExpiresInMs) }},
	}
}

func secondsOrNaN(ms *int64) float64 {
	if ms == nil {
		return math.NaN()
	}
	return seconds(*ms)
}

// writeGroup writes a member's view of a replicated store. A slave has one too, because there may
// be no master to ask.
func writeGroup(t *text, g *manage.Group) {
	t.single("hopwire_group_has_master", gauge, "1 while this member knows of a master.",
		flag(g.Master != ""))
	t.single("hopwire_group_term", gauge, "Rises with each election.", float64(g.Term))
	t.single("hopwire_group_spare_voters", gauge,
		"Voters that can still fail before the majority is lost.", float64(g.SpareVoters))
	t.single("hopwire_group_faulty_links", gauge,
		"Links between members that are cut, drop large packets, lose packets or keep breaking.",
		float64(len(g.Links)))
	t.family("hopwire_group_role", gauge, "1 for the role of this member.")
	for _, role := range []string{manage.RoleMaster, manage.RoleSlave, manage.RoleLearner,
		manage.RoleJoining} {
		t.sample(labels("role", role), flag(g.Role == role))
	}
	count := map[string]float64{}
	for _, m := range g.Members {
		count[m.Condition]++
	}
	t.family("hopwire_group_members", gauge, "Members, by condition.")
	for _, condition := range []string{manage.MemberOK, manage.MemberUnreachable, manage.MemberCopying,
		manage.MemberFull, manage.MemberDamaged, manage.MemberOtherData} {
		t.sample(labels("condition", condition), count[condition])
	}
	writeTable(t, "hopwire_member_", memberColumns(g),
		distinct(g.Members, func(m *manage.Member) string { return labels("member", m.Address) }))
}
