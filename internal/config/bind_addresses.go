package config

import (
	"fmt"
	"net/netip"
	"path/filepath"
	"strings"

	"hopwire/internal/base/charset"
	"hopwire/internal/config/spring"
	"hopwire/internal/netio/address/iplist"
)

// The limits of a file with addresses, which are ActiveMQ's.
const (
	maxAddressFileBytes = 10 << 20
	maxAddressEntries   = 100_000
)

// addressEntry is one entry of an allowList or a denyList.
type addressEntry struct {
	text   string
	pos    Pos
	inFile bool
}

// String names the entry. A line of a file is not shown, because the wrong file may hold a secret.
func (e addressEntry) String() string {
	if e.inFile {
		return "this line"
	}
	return fmt.Sprintf("%.60q", e.text)
}

// addressLists binds a connector's <transportConnectorPolicy>. It returns nil if there is none, or
// it is not enabled.
func (b *builder) addressLists(connector *bean) *iplist.Policy {
	n := connector.one("transportConnectorPolicy")
	if n == nil {
		return nil
	}
	if !n.bool("enabled") {
		b.Risk(n.at("enabled"), "<%s> is not enabled", n.el.Name).So("every address may connect").
			Fix(`set enabled="true" to apply its lists`)
		return nil
	}
	problems := len(b.Problems)
	allowed, allowFile := b.addressEntries(n, "allowList")
	denied, _ := b.addressEntries(n, "denyList")
	p := &iplist.Policy{Deny: b.addressSet("denyList", denied)}
	switch {
	case len(allowed) > 0:
		p.Allow = b.addressSet("allowList", allowed)
	case len(b.Problems) > problems:
	case allowFile != "": // as a failed export leaves it, and as it is while a program rewrites it
		b.Notice(n.at("allowList"), Restricting, Risk, "allowList: %s has no entries", allowFile).
			So("every address that is not denied could connect").
			Fix("list the networks of the clients and peers, or 0.0.0.0/0 and ::/0 for all")
	case n.has("allowList"):
		b.Risk(n.at("allowList"), "allowList has no entries").
			So("every address that is not denied may connect, as in ActiveMQ").
			Fix("list the networks of the clients and peers, such as 10.0.0.0/8")
	}
	return p
}

// addressEntries returns the entries of a list, and the file that they are from, if any.
func (b *builder) addressEntries(n *bean, list string) (entries []addressEntry, file string) {
	const scheme = "file:"
	text, at := n.text(list), n.at(list)
	if strings.HasPrefix(strings.ToLower(text), scheme) {
		// ActiveMQ decodes no %20 here, unlike in other file: URLs.
		file = filepath.Clean(text[len(scheme):])
		return b.addressFile(list, file, at), file
	}
	if strings.Contains(text, "://") {
		b.Problem(at, "%s is a URL of another kind than file:", list).
			Fix("copy the list to this machine, and write file:PATH")
		return nil, ""
	}
	for _, item := range n.list(list) {
		entries = append(entries, addressEntry{text: item, pos: at})
	}
	return entries, ""
}

// addressFile reads a file with one entry on each line, and comments after #.
func (b *builder) addressFile(list, path string, at Pos) (entries []addressEntry) {
	data, err := spring.ReadLargeFile(path, maxAddressFileBytes)
	switch {
	case err != nil:
		b.Problem(at, "%s: cannot read %s: %v", list, path, spring.Cause(err)).
			Fix("correct the path or the file, and let the broker's user read it")
		return nil
	case strings.ContainsRune(charset.Text(data), 0):
		b.Problem(at, "%s: %s is not a text in UTF-8", list, path).Fix("save it as UTF-8")
		return nil
	}
	text := strings.NewReplacer("\r\n", "\n", "\r", "\n", "\uFEFF", "").Replace(charset.Text(data))
	pos := Pos{File: path, Col: 1}
	for line := range strings.Lines(text) {
		pos.Line++
		line, _, _ = strings.Cut(line, "#")
		if line = strings.TrimSpace(line); line == "" {
			continue
		}
		if len(entries) == maxAddressEntries {
			b.Problem(pos, "%s has more than %d entries", list, maxAddressEntries).
				Fix("merge them into larger blocks")
			return nil
		}
		entries = append(entries, addressEntry{text: line, pos: pos, inFile: true})
	}
	return entries
}

// addressSet parses the entries of a list, and reports the first of each kind that ActiveMQ skips.
// No mistake widens the access: ActiveMQ admits everybody if it has skipped a whole allowList.
func (b *builder) addressSet(list string, entries []addressEntry) *iplist.Set {
	var blocks []netip.Prefix
	byForm := map[iplist.Form][]addressEntry{}
	for _, e := range entries {
		block, form := iplist.Parse(e.text)
		byForm[form] = append(byForm[form], e)
		if form != iplist.Invalid {
			blocks = append(blocks, block)
		}
	}
	if all := byForm[iplist.Extended]; len(all) > 0 {
		block, _ := iplist.Parse(all[0].text)
		b.Notice(all[0].pos, Warning, Differs, "%s: ActiveMQ skips %s%s", list, all[0].text,
			andMoreEntries(all)).So("Hopwire applies it").Fix("write it as %s", block)
	}
	if all := byForm[iplist.Invalid]; len(all) > 0 {
		kind, consequence := Warning, "that entry is ignored, and the others apply"
		switch {
		case list == "denyList":
			kind, consequence = Restricting, "the addresses that it stands for could connect"
		case len(blocks) == 0:
			consequence = "nobody can connect, while ActiveMQ would admit everybody"
		}
		b.Notice(all[0].pos, kind, Risk, "%s: %s is not a block of IP addresses%s", list, all[0],
			andMoreEntries(all)).So("%s", consequence).
			Fix("write one block, such as 10.1.0.0/16 or 2001:db8::/32, and no host name")
	}
	return iplist.NewSet(blocks)
}

func andMoreEntries(all []addressEntry) string {
	if len(all) == 1 {
		return ""
	}
	return fmt.Sprintf(" (and %d more)", len(all)-1)
}
