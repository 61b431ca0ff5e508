package config

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"hopwire/internal/config/schema"
	"hopwire/internal/config/uri"
	"hopwire/internal/netio/address"
)

// URI is a transport's or a discovery agent's address.
type URI = uri.URI

// Option is name=value of a URI's query, decoded.
type Option = uri.Option

// optionPlace returns the option table that a name belongs to, and the name within it.
func optionPlace(name, base string) (place, short string) {
	for _, prefix := range []string{"transport.", "wireFormat.", "auto."} {
		if rest, ok := strings.CutPrefix(name, prefix); ok {
			if prefix == "wireFormat." || base == "server" {
				return prefix, rest
			}
		}
	}
	return base, name
}

// optionAlias resolves the spellings that only some connectors have: wireFormat.PROTOCOL.x on auto,
// and x for transport.x on ws.
func optionAlias(u *URI, place, name string) (string, string) {
	protocol, short, _ := strings.Cut(name, ".")
	switch {
	case place == "wireFormat." && u.IsAuto() && slices.Contains(schema.AutoProtocols, protocol):
		return place, short
	case place == "server" && strings.HasPrefix(u.Scheme, "ws") &&
		schema.OptionsAt(place).Option(name) == nil &&
		schema.OptionsAt("transport.").Option(name) != nil:
		return "transport.", name
	}
	return place, name
}

// options checks the options of a URI and returns one bean for base and for each of the places.
// base is the table of options without a prefix. Options that ActiveMQ would ignore are removed
// from the URI.
func (b *builder) options(u *URI, at Pos, base string, places ...string) map[string]*bean {
	out := make(map[string]*bean)
	for _, place := range append(places, base) {
		out[place] = b.newBean(schema.OptionsAt(place), at)
	}
	var kept []Option
	shown := address.ShownNames(u.Options)
	for _, o := range b.once(u.Options, at, u.String()) {
		place, name := optionPlace(o.Name, base)
		place, name = optionAlias(u, place, name)
		to := out[place]
		if to == nil || to.el.Option(name) == nil {
			b.unknownOption(u, o.Name, shown[o.Name], at, out)
			continue
		}
		a := to.el.Option(name)
		if !b.validOption(a, o.Value, at, fmt.Sprintf("option %s of %s", o.Name, u)) {
			continue
		}
		to.values[name] = setting{text: o.Value, pos: at}
		if a.Type == schema.Size { // the transport knows bytes only
			o.Value = strconv.FormatInt(to.size(a.Name), 10)
		}
		if name != "sizePrefixDisabled" {
			kept = append(kept, o)
		}
	}
	u.Options = kept
	return out
}

// validOption checks the value of an option. ActiveMQ skips one that it cannot convert, so that is
// a warning, unless the option restricts access. A number out of range is a problem, unless the
// option is lenient.
func (b *builder) validOption(a *schema.Attribute, value string, at Pos, what string) bool {
	err := a.Check(value)
	_, notANumber := schema.ParseInt(value)
	outOfRange := a.Status == schema.Supported && a.Type != schema.Bool && notANumber == nil
	switch {
	case err == nil:
		b.noteUse(a, value, at, what)
	case a.Guards, outOfRange && !a.Lenient:
		b.Problem(at, "%s: %v", what, err).Fix("correct the value")
	default:
		b.Risk(at, "%s: %v", what, err).So("the option has no effect").Fix("correct the value")
	}
	return err == nil
}

// once keeps only the last of repeated options, as ActiveMQ does, and warns about them.
func (b *builder) once(options []Option, at Pos, of string) []Option {
	times := make(map[string]int)
	for _, o := range options {
		times[o.Name]++
	}
	if len(times) == len(options) {
		return options
	}
	var out []Option
	left := maps.Clone(times)
	for _, o := range options {
		if left[o.Name]--; left[o.Name] > 0 {
			continue
		}
		out = append(out, o)
		if n := times[o.Name]; n > 1 {
			b.Risk(at, "option %s of %s is given %d times", o.Name, of, n).
				So("the last one counts, as in ActiveMQ").Fix("remove the others")
		}
	}
	return out
}

// unknownOption warns of an option that ActiveMQ does not know either. If it looks like one that
// restricts access, the broker does not start.
func (b *builder) unknownOption(u *URI, name, shown string, at Pos, known map[string]*bean) {
	near, a := b.nearestOption(name, known)
	fix := seeReference
	switch {
	case len(u.Members) > 0 && strings.HasPrefix(name, "wireFormat."):
		fix = "move it inside the parentheses, to the address that it is for"
	case known["server"] != nil && isAddressListOption(name):
		fix = "list the addresses in <transportConnectorPolicy><remoteAddressConnectorPolicy>"
	case a != nil:
		fix = "did you mean " + near + "?"
	case at.File == brokerURIName && schema.ElementNamed("broker").Attribute(name) != nil:
		fix = "put the broker's options after parentheses: broker:(" + u.String() + ")?" + name + "=..."
	}
	if a != nil && a.Guards {
		b.Notice(at, Restricting, Risk, "unknown option %s of %s looks like one that restricts access",
			shown, u).So("it would not be enforced").Fix("%s", fix)
		return
	}
	b.Risk(at, "unknown option %s of %s", shown, u).So("it has no effect").Fix("%s", fix)
}

// isAddressListOption reports whether an option looks like a list of addresses. ActiveMQ has none
// in a URI, so a file with one has always admitted everybody.
func isAddressListOption(name string) bool {
	name = strings.ToLower(name)
	return strings.HasSuffix(name, "allowlist") || strings.HasSuffix(name, "denylist")
}

// nearestOption returns the option that name is a typo of, or that differs from it by a prefix.
func (b *builder) nearestOption(name string, known map[string]*bean) (string, *schema.Attribute) {
	if b.hints > maxHints {
		return "", nil
	}
	options := make(map[string]*schema.Attribute)
	for place, t := range known {
		if !strings.HasSuffix(place, ".") {
			place = ""
		}
		for i := range t.el.Attributes {
			options[place+t.el.Attributes[i].Name] = &t.el.Attributes[i]
		}
	}
	short := name[strings.LastIndexByte(name, '.')+1:]
	near := b.nearest(name, slices.Sorted(maps.Keys(options)))
	for _, prefix := range []string{"", "transport.", "wireFormat."} {
		if near == "" && options[prefix+short] != nil {
			near = prefix + short
		}
	}
	return near, options[near]
}
