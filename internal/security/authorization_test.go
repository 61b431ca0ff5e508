package security

import (
	"strings"
	"testing"

	"hopwire/internal/broker/access"
	"hopwire/internal/domain/message"
)

func groups(names ...string) Roles { return names }

func all(r Roles) Permissions { return Permissions{Read: r, Write: r, Admin: r} }

func dest(text string) message.Destination {
	d, _ := message.ParseDestination(text, message.Queue)
	return d
}

// rules returns the authorization map for the table test below.
func rules() *Map {
	temps := all(groups("temps"))
	return &Map{Temp: &temps, Entries: []Entry{
		{Destination: dest(">"), Permissions: all(groups("admins"))},
		{Destination: dest("topic://>"), Permissions: all(groups("admins"))},
		{Destination: dest("USERS.>"), Permissions: all(groups("users"))},
		{Destination: dest("USERS.READ.>"), Read: groups("guests")},
		{Destination: dest("*.MIDDLE.*"), Read: groups("middle")},
		{Destination: dest("ONE,TWO.>"), Write: groups("several")},
		{Destination: dest("ANY"), Permissions: all(groups("*"))},
		{Destination: dest("ME"), Permissions: all(groups("alice"))},
		{Destination: dest("topic://T"), Read: groups("users")},
		{Destination: dest("topic://ActiveMQ.Advisory.Consumer.>"),
			Read: groups("bridges")},
	}}
}

// TestAllEntriesThatMatchCountTogether checks a table of groups, destinations and permissions.
func TestAllEntriesThatMatchCountTogether(t *testing.T) {
	for _, c := range []struct{ groups, destination, perms string }{
		{"admins", "X", "rwa"},
		{"admins", "USERS.READ.A", "rwa"},
		{"admins", "topic://X", "rwa"},
		{"users", "X", ""},
		{"users", "USERS", "rwa"},
		{"users", "USERS.A.B", "rwa"},
		{"users", "USERS.READ.A", "rwa"},
		{"guests", "USERS.READ.A", "r"},
		{"guests", "USERS.READ", "r"},
		{"guests", "USERS.A", ""},
		{"guests, users", "USERS.READ.A", "rwa"},
		{"middle", "A.MIDDLE.B", "r"},
		{"middle", "A.MIDDLE", ""},
		{"middle", "A.MIDDLE.B.C", ""},
		{"several", "ONE", "w"},
		{"several", "TWO.X", "w"},
		{"several", "THREE", ""},
		{"nobody", "ANY", "rwa"},
		{"", "ANY", ""},
		{"nobody", "ME", ""},
		{"users", "topic://T", "r"},
		{"users", "topic://USERS.A", ""},
		{"users", "T", ""},
		{"temps", "temp-queue://ID:x:1", "rwa"},
		{"temps", "temp-topic://ID:x:1", "rwa"},
		{"admins", "temp-queue://ID:x:1", ""},
		{"*", "X", ""},

		// Wildcard destinations of consumers.
		{"users", ">", ""},
		{"admins", ">", "rwa"},
		{"users", "USERS.>", "rwa"},
		{"users", "USERS.*", "rwa"},
		{"users", "*.A", "rwa"},
		{"users", "*.*.A", "rwa"},
		{"guests", "*.A", ""},
		{"guests", "*.READ.>", "r"},
		{"guests", "USERS.>", ""},
		{"bridges", "topic://ActiveMQ.Advisory.Consumer.>", "r"},
		{"bridges", "topic://ActiveMQ.Advisory.Consumer.Queue.>", "r"},
		{"bridges", "topic://ActiveMQ.Advisory.>", ""},
		{"bridges", "topic://ActiveMQ.Advisory.*", "r"},
		{"bridges", "topic://ActiveMQ.Advisory.Connection", ""},
	} {
		p := &message.Principal{User: "alice"}
		if c.groups != "" {
			p.Groups = strings.Split(c.groups, ", ")
		}
		got := ""
		for perm, letter := range []string{access.Read: "r", access.Write: "w", access.Admin: "a"} {
			if rules().May(p, access.Permission(perm), dest(c.destination)) {
				got += letter
			}
		}
		if got != c.perms {
			t.Errorf("%q on %s: %q, not %q", c.groups, c.destination, got, c.perms)
		}
	}
}

func TestTheGroupsThatHaveAPermissionAreToldOnce(t *testing.T) {
	for _, c := range []struct {
		destination string
		perm        access.Permission
		want        string
	}{
		{"USERS.READ.A", access.Read, "admins guests users"},
		{"USERS.READ.A", access.Write, "admins users"},
		{"ANY", access.Read, "* admins"},
		{"topic://T", access.Write, "admins"},
		{"temp-queue://ID:x:1", access.Admin, "temps"},
	} {
		if got := strings.Join(rules().Groups(c.perm, dest(c.destination)), " "); got != c.want {
			t.Errorf("right %d to %s: groups %q, not %q", c.perm, c.destination, got, c.want)
		}
	}
}

func TestTheDefaultEntryCountsForEveryDestinationButTemporaryOnes(t *testing.T) {
	read := Permissions{Read: groups("users")}
	m := &Map{Default: &read,
		Entries: []Entry{{Destination: dest("A"), Write: groups("users")}}}
	users := &message.Principal{User: "u", Groups: []string{"users"}}
	for _, c := range []struct {
		destination string
		perm        access.Permission
		may         bool
	}{
		{"A", access.Read, true}, {"A", access.Write, true}, {"A", access.Admin, false},
		{"B", access.Read, true}, {"B", access.Write, false},
		{"temp-queue://ID:x:1", access.Admin, true},
	} {
		if got := m.May(users, c.perm, dest(c.destination)); got != c.may {
			t.Errorf("right %d to %s: %v", c.perm, c.destination, got)
		}
	}
	m.Temp = &Permissions{}
	if m.May(users, access.Read, dest("temp-queue://ID:x:1")) {
		t.Error("the default entry gives a right to temporary destinations")
	}
}

func TestAnEntryWithTheUserGivesEachUserOnlyTheirOwn(t *testing.T) {
	m := &Map{Entries: []Entry{{Destination: dest("topic://devices.{user}.>"),
		Permissions: all(groups("devices"))}}}
	may := func(p message.Principal, name string) bool {
		p.Groups = []string{"devices"}
		return m.May(&p, access.Read, dest("topic://"+name))
	}
	pump := message.Principal{User: "pump7"}
	if !may(pump, "devices.pump7.state") || may(pump, "devices.pump8.state") ||
		may(pump, "devices.{user}.state") || may(pump, "devices.>") {
		t.Error("pump7 must have its own topics, and no others")
	}
	if m.May(&pump, access.Read, dest("topic://devices.pump7.state")) {
		t.Error("a user outside the group has the right")
	}
	mapped := message.Principal{User: "pump8", Names: []string{"pump7"}}
	if !may(mapped, "devices.pump7.state") || may(mapped, "devices.pump8.state") {
		t.Error("the name of the login module must count, not the one that the client claims")
	}
	for _, name := range []string{"", "*", ">", "pump7.state", "x,devices", "a/b", "#", "+", " pump7",
		"x,queue://>", "pump7?x", "a\x00"} {
		p := message.Principal{User: name, Groups: []string{"devices"}}
		if got := m.Readable(&p); len(got) > 0 || may(p, "devices.pump7.state") ||
			may(p, "devices."+name+".state") {
			t.Errorf("the name %q gains a right; it may read %v", name, got)
		}
		own, other := dest("topic://devices.a.state"), dest("topic://other.a.state")
		if m.Obstacle(&p, access.Read, own) == "" || m.Obstacle(&p, access.Read, other) != "" {
			t.Errorf("the name %q must be the obstacle to its entry, and to no other", name)
		}
	}
	member := message.Principal{User: "pump7", Groups: []string{"devices"}}
	if got := m.Obstacle(&member, access.Read, dest("topic://devices.pump8.state")); got != "" {
		t.Errorf("a plain name is blamed: %s", got)
	}
	want := "devices (only the user in the name)"
	if got := m.Groups(access.Read, dest("topic://devices.pump8.state")); len(got) != 1 ||
		got[0] != want {
		t.Errorf("the explanation names %q, want %q", got, want)
	}
}

func TestAnIndexChangesNoDecision(t *testing.T) {
	plain, indexed := rules(), rules()
	indexed.Index()
	for name := range strings.FieldsSeq("ANY any topic://ANY * ONE TWO.x USERS.> a.MIDDLE.b") {
		for _, perm := range []access.Permission{access.Read, access.Write, access.Admin} {
			want := strings.Join(plain.Groups(perm, dest(name)), ",")
			if got := strings.Join(indexed.Groups(perm, dest(name)), ","); got != want {
				t.Errorf("%s: %s, want %s", name, got, want)
			}
		}
	}
}

func TestAllMayCreateOnlyIfNoSenderLacksAdmin(t *testing.T) {
	entry := func(name, write, admin string) Entry {
		return Entry{Destination: dest(name),
			Write: strings.Fields(write), Admin: strings.Fields(admin)}
	}
	ofUsers := func(e Entry) Entry {
		e.OfUsers = true
		return e
	}
	for _, c := range []struct {
		want    bool
		entries []Entry
	}{
		{true, []Entry{entry("p.>", "g", "g"), entry("other.>", "h", "")}},
		{false, []Entry{entry("p.>", "g h", "g")}},
		{true, []Entry{entry("p.>", "g", ""), entry(">", "", "*")}},
		{false, []Entry{entry("p.>", "*", "g")}},
		{true, []Entry{entry("p.{user}.x", "g", ""), entry("p.{user}.>", "", "g")}},
		{false, []Entry{entry("p.>", "g", ""), entry("p.{user}.>", "", "g")}},
		{false, []Entry{entry("p.{user}.>", "g", ""), entry("p.*.{user}", "", "g")}},
		{false, []Entry{entry("p.dev-{user}.>", "g", "")}},
		{true, []Entry{entry("p.dev-{user}.>", "g", "g"), entry("q.{user}.>", "h", "")}},
		{false, []Entry{entry("q.r.s.{user},p.>", "g", "")}},
		{true, []Entry{ofUsers(entry("p.>", "amy", "amy"))}},
		{false, []Entry{ofUsers(entry("p.>", "amy", "")), entry("p.>", "", "amy")}},
	} {
		m := &Map{Entries: c.entries}
		m.Index()
		if got := m.AllMayCreate(access.Write, dest("p.dev-7.x")); got != c.want {
			t.Errorf("AllMayCreate = %v for %+v, want %v", got, c.entries, c.want)
		}
	}
	if (&Map{Default: &Permissions{Write: groups("g")}}).AllMayCreate(access.Write, dest("p")) {
		t.Error("AllMayCreate ignores the default entry")
	}
}
