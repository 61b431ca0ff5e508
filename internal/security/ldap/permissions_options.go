package ldap

import (
	"fmt"
	"strings"

	goldap "github.com/go-ldap/ldap/v3"

	"hopwire/internal/base/advice"
	"hopwire/internal/broker/access"
	"hopwire/internal/domain/message"
)

// permissionOptions names the options that exist once for each permission.
var permissionOptions = [...]struct{ cachedFilter, filter, attribute string }{
	access.Read:  {"readPermissionGroupSearchFilter", "readBase", "readAttribute"},
	access.Write: {"writePermissionGroupSearchFilter", "writeBase", "writeAttribute"},
	access.Admin: {"adminPermissionGroupSearchFilter", "adminBase", "adminAttribute"},
}

// placeholder stands for the destination's name in a layout.
const placeholder = "{0}"

// area is a part of the directory with the permission entries of some destinations.
type area struct {
	option string
	// fixed is the destination of the whole area. If the layout has a placeholder, it has no name.
	fixed message.Destination
	// layout has the RDNs of a destination's entry up to the one with the placeholder, and base is
	// the rest of its DN.
	layout  []*goldap.RelativeDN
	base    string
	subtree bool // permission entries may be at any depth, not only children of the destination
}

// mapSettings are the attributes of a cachedLDAPAuthorizationMap or an lDAPAuthorizationMap.
type mapSettings struct {
	cached              bool
	options             map[string]string
	areas               []area
	filters, attributes [len(permissionOptions)]string
}

// allAdvisories is the destination of advisorySearchBase.
var allAdvisories = message.Destination{Kind: message.Topic, Name: "ActiveMQ.Advisory.>"}

func parseMapOptions(cached bool, o map[string]string) (s mapSettings, err error) {
	s = mapSettings{cached: cached, options: o}
	for perm, names := range permissionOptions {
		option, attribute := names.filter, o[names.attribute]
		if cached {
			option, attribute = names.cachedFilter, o["permissionGroupMemberAttribute"]
		}
		text := o[option]
		if !strings.HasPrefix(text, "(") {
			text = "(" + text + ")"
		}
		s.filters[perm], s.attributes[perm] = toRFC4515(text), attribute
		if _, err := goldap.CompileFilter(s.filters[perm]); err != nil {
			return s, advice.New(option+" is not a valid search filter", "write one like (cn=read)")
		}
	}
	queues := message.Destination{Kind: message.Queue}
	topics := message.Destination{Kind: message.Topic}
	s.areas = []area{{option: "tempSearchBase", fixed: message.Destination{Kind: message.TempQueue}}}
	if cached {
		s.areas = append(s.areas, area{option: "queueSearchBase", fixed: queues},
			area{option: "topicSearchBase", fixed: topics})
	} else {
		s.areas = append(s.areas,
			area{option: "queueSearchMatchingFormat", fixed: queues,
				subtree: s.is("queueSearchSubtreeBool")},
			area{option: "topicSearchMatchingFormat", fixed: topics,
				subtree: s.is("topicSearchSubtreeBool")})
	}
	if s.is("useAdvisorySearchBase") {
		s.areas = append(s.areas, area{option: "advisorySearchBase", fixed: allAdvisories})
	}
	for i := range s.areas {
		if err := s.areas[i].parse(o[s.areas[i].option], cached); err != nil {
			return s, err
		}
	}
	return s, nil
}

func (s *mapSettings) is(option string) bool { return s.options[option] == "true" }

func (a *area) parse(text string, cached bool) error {
	dn, err := goldap.ParseDN(text)
	if err != nil {
		return advice.New(a.option+" is not a valid DN", "write one like ou=mq,dc=example,dc=com")
	}
	a.base = text
	switch {
	case a.fixed.Name != "" || a.fixed.IsTemp():
		return nil
	case cached: // the attribute that names a destination is free
		a.layout = []*goldap.RelativeDN{{Attributes: []*goldap.AttributeTypeAndValue{
			{Value: placeholder}}}}
		return nil
	}
	for i, rdn := range dn.RDNs {
		if strings.Contains(valueOf(rdn), placeholder) && strings.Count(text, placeholder) == 1 {
			a.layout, a.base = dn.RDNs[:i+1], (&goldap.DN{RDNs: dn.RDNs[i+1:]}).String()
			return nil
		}
	}
	return advice.Add(fmt.Errorf("%s does not have %s exactly once", a.option, placeholder),
		"write a DN like cn={0},ou=queues,dc=example,dc=com")
}

// destinationOf returns the destination of a permission entry, given its RDNs below the base.
func (a *area) destinationOf(rdns []*goldap.RelativeDN) (_ message.Destination, ok bool) {
	depth := len(rdns) - len(a.layout)
	if depth < 0 || depth != 1 && !a.subtree {
		return message.Destination{}, false
	}
	d := a.fixed
	for i, want := range a.layout {
		got := rdns[depth+i]
		if i < len(a.layout)-1 {
			if !want.EqualFold(got) {
				return d, false
			}
			continue
		}
		before, after, _ := strings.Cut(valueOf(want), placeholder)
		attribute, value := want.Attributes[0].Type, valueOf(got)
		if len(value) <= len(before)+len(after) ||
			attribute != "" && !strings.EqualFold(attribute, got.Attributes[0].Type) {
			return d, false
		}
		d.Name = value[len(before) : len(value)-len(after)]
		if !strings.EqualFold(before+d.Name+after, value) {
			return d, false
		}
	}
	return d, true
}

func valueOf(rdn *goldap.RelativeDN) string {
	if len(rdn.Attributes) == 0 {
		return ""
	}
	return rdn.Attributes[0].Value
}
