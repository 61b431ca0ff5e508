package iplist

import (
	"net/netip"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func TestEntriesAreReadAsInJava(t *testing.T) {
	for _, c := range []struct {
		entry, want string
		form        Form
	}{
		{"10.0.0.0/8", "10.0.0.0/8", CIDR},
		{"10.9.9.9/8", "10.0.0.0/8", CIDR},
		{"010.000.000.010/32", "10.0.0.10/32", CIDR},
		{"0.0.0.0/0", "0.0.0.0/0", CIDR},
		{"2001:DB8::/32", "2001:db8::/32", CIDR},
		{"fe80::1%eth0/128", "fe80::1/128", CIDR},
		{"::ffff:10.0.0.0/8", "10.0.0.0/8", CIDR},
		{"::ffff:10.0.0.0/104", "10.0.0.0/8", Extended},
		{"10.0.0.5", "10.0.0.5/32", Extended},
		{"::1", "::1/128", Extended},
	} {
		if got, form := Parse(c.entry); got.Masked().String() != c.want || form != c.form {
			t.Errorf("Parse(%q) = %s, %d, want %s, %d", c.entry, got, form, c.want, c.form)
		}
	}
	for _, entry := range []string{"", "mq1", "10.0.0/8", "10.0.0.0/", "10.0.0.0/33", "10.0.0.0/-1",
		"::/129", "::ffff:10.0.0.0/64", "10.0.0.*", "10.0.0.0/8 11.0.0.0/8", "10.0.0.0/255.0.0.0"} {
		if got, form := Parse(entry); form != Invalid {
			t.Errorf("Parse(%q) = %s, want it to be invalid", entry, got)
		}
	}
}

func TestADenialWinsAndFamiliesAreSeparate(t *testing.T) {
	set := func(block string) *Set { return NewSet([]netip.Prefix{netip.MustParsePrefix(block)}) }
	both := &Policy{Allow: set("10.0.0.0/8"), Deny: set("10.0.0.53/32")}
	for _, c := range []struct {
		policy  *Policy
		address string
		want    bool
	}{
		{both, "10.0.0.52", true},
		{both, "10.0.0.53", false},
		{both, "11.0.0.0", false},
		{both, "::ffff:10.0.0.52", true},
		{both, "::ffff:10.0.0.53", false},
		{&Policy{Allow: set("::/0")}, "10.0.0.1", false},
		{&Policy{Allow: set("0.0.0.0/0")}, "::1", false},
		{&Policy{Deny: set("fe80::/10")}, "fe80::1%eth0", false},
		{&Policy{Deny: set("fe80::/10")}, "::1", true},
		{&Policy{Allow: NewSet(nil)}, "10.0.0.1", false},
	} {
		if got := c.policy.Admits(netip.MustParseAddr(c.address)); got != c.want {
			t.Errorf("%v, %v: Admits(%s) = %v", c.policy.Allow, c.policy.Deny, c.address, got)
		}
	}
	if (&Policy{}).Admits(netip.Addr{}) {
		t.Error("a client without an address is admitted")
	}
}

func TestASetContainsWhatOneOfItsBlocksContains(t *testing.T) {
	address := rapid.Custom(func(t *rapid.T) netip.Addr {
		last := rapid.Byte().Draw(t, "last")
		if rapid.Bool().Draw(t, "IPv6") {
			return netip.AddrFrom16([16]byte{15: last})
		}
		return netip.AddrFrom4([4]byte{3: last})
	})
	block := rapid.Custom(func(t *rapid.T) netip.Prefix {
		a := address.Draw(t, "start")
		return netip.PrefixFrom(a, a.BitLen()-rapid.IntRange(0, 7).Draw(t, "host bits"))
	})
	rapid.Check(t, func(t *rapid.T) {
		blocks := rapid.SliceOf(block).Draw(t, "blocks")
		a := address.Draw(t, "address")
		want := slices.ContainsFunc(blocks, func(b netip.Prefix) bool { return b.Contains(a) })
		if got := NewSet(blocks).contains(a); got != want {
			t.Fatalf("contains = %v, want %v", got, want)
		}
	})
}
