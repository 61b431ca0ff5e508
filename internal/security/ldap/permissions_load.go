package ldap

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	goldap "github.com/go-ldap/ldap/v3"

	"hopwire/internal/broker/access"
	"hopwire/internal/domain/message"
	"hopwire/internal/security"
)

const (
	pageSize   = 500     // OpenLDAP's default size limit; Active Directory's is 1,000
	maxResults = 200_000 // of one search
	maxNotes   = 10
)

// loader reads the permissions once.
type loader struct {
	*connection
	*mapSettings
	perms   map[message.Destination]*security.Permissions
	members map[string]member // by DN
	notes   []string          // about entries that were skipped
	missing int               // areas whose base does not exist
}

// member is a group or a user that has a permission. Without a name it is nobody.
type member struct {
	name   string
	isUser bool
}

// load returns all permissions, or an error if any part of them could not be read.
func (l *loader) load() (*security.Map, error) {
	for i := range l.areas {
		if err := l.loadArea(&l.areas[i]); err != nil {
			return nil, fmt.Errorf("the search in %s failed: %w", l.areas[i].option, err)
		}
	}
	if l.missing == len(l.areas) { // as on a replica that has not been filled yet
		return nil, errors.New("none of the search bases exists, or connectionUsername may not read them")
	}
	m := &security.Map{}
	if !l.cached { // only the cached map leaves temporary destinations open if it has no entry
		m.Temp = &security.Permissions{}
	}
	for _, d := range slices.SortedFunc(maps.Keys(l.perms), func(a, b message.Destination) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name))
	}) {
		if d.IsTemp() {
			m.Temp = l.perms[d]
			continue
		}
		isPattern := l.cached || d == allAdvisories && l.is("useAdvisorySearchBase")
		m.Entries = append(m.Entries,
			security.Entry{Destination: d, Permissions: *l.perms[d], Literal: !isPattern})
	}
	m.Index()
	return m, nil
}

func (l *loader) loadArea(a *area) error {
	base := joinDN(a.base, l.server.root)
	baseDN, err := goldap.ParseDN(base)
	if err != nil {
		return err
	}
	for perm, filter := range l.filters {
		pages := 0
		err := l.eachPage(base, filter, l.attributes[perm], func(page []*goldap.Entry) error {
			pages++
			for _, e := range page {
				if err := l.add(a, access.Permission(perm), e, len(baseDN.RDNs)); err != nil {
					return err
				}
			}
			return nil
		})
		switch {
		case perm == 0 && pages == 0 && goldap.IsErrorWithCode(err, goldap.LDAPResultNoSuchObject):
			l.note("%s %q does not exist, or connectionUsername may not read it", a.option, base)
			l.missing++
			return nil
		case goldap.IsErrorAnyOf(err, goldap.LDAPResultSizeLimitExceeded,
			goldap.LDAPResultAdminLimitExceeded):
			return fmt.Errorf("%w; lift the server's size limit for connectionUsername", err)
		case err != nil:
			return err
		}
	}
	return nil
}

// eachPage searches a subtree. A server without paging (RFC 2696) answers with a single page.
func (l *loader) eachPage(base, filter, attribute string, visit func([]*goldap.Entry) error) error {
	paging := goldap.NewControlPaging(pageSize)
	request := &goldap.SearchRequest{BaseDN: base, Scope: goldap.ScopeWholeSubtree,
		DerefAliases: goldap.DerefAlways, SizeLimit: maxResults, EnforceSizeLimit: true,
		Filter: filter, Attributes: []string{attribute}, Controls: []goldap.Control{paging}}
	for total := 0; total <= maxResults; {
		result, err := l.Search(request)
		if err != nil {
			return err
		}
		if len(result.Referrals) > 0 {
			l.note("the referral to %.200q is not followed", result.Referrals[0])
		}
		if err := visit(result.Entries); err != nil {
			return err
		}
		next, _ := goldap.FindControl(result.Controls, goldap.ControlTypePaging).(*goldap.ControlPaging)
		if next == nil || len(next.Cookie) == 0 {
			return nil
		}
		paging.SetCookie(next.Cookie)
		total += len(result.Entries)
	}
	return fmt.Errorf("it has more than %d results", maxResults)
}

// add grants a permission to the members of a permission entry.
func (l *loader) add(a *area, perm access.Permission, e *goldap.Entry, baseLength int) error {
	dn, err := goldap.ParseDN(e.DN)
	if err != nil {
		return err
	}
	d, ok := a.destinationOf(dn.RDNs[:max(0, len(dn.RDNs)-baseLength)])
	switch {
	case !ok && l.cached:
		l.note("%.200q is not at the depth of a permission entry in %s", e.DN, a.option)
		return nil
	case !ok, a.layout != nil && l.is("useAdvisorySearchBase") && d.Kind == message.Topic &&
		strings.HasPrefix(strings.ToLower(d.Name), "activemq.advisory."):
		return nil
	case l.cached:
		d.Name = strings.ReplaceAll(d.Name, "$", ">")
	}
	if slices.ContainsFunc(e.Attributes, func(a *goldap.EntryAttribute) bool {
		return strings.Contains(a.Name, ";range=")
	}) {
		return fmt.Errorf("the server returns only some members of %.200q; put them in a group", e.DN)
	}
	if l.perms[d] == nil {
		l.perms[d] = &security.Permissions{}
	}
	if l.cached { // as in ActiveMQ, the last of several entries for one permission counts
		l.perms[d].Revoke(perm)
	}
	for _, value := range e.GetEqualFoldAttributeValues(l.attributes[perm]) {
		m, known := l.members[value]
		if !known {
			if m, err = l.resolve(value); err != nil {
				return fmt.Errorf("member %.200q: %w", value, err)
			}
			l.members[value] = m
		}
		if m.name != "" {
			l.perms[d].Grant(perm, m.name, m.isUser)
		}
	}
	return nil
}

var withoutCN = strings.NewReplacer("cn=", "", "CN=", "")

// resolve returns the group or user that a member's DN stands for.
func (l *loader) resolve(dn string) (m member, err error) {
	switch {
	case !l.cached:
		parsed, err := goldap.ParseDN(dn)
		if err != nil || len(parsed.RDNs) == 0 || valueOf(parsed.RDNs[0]) == "*" {
			l.note("member %.200q is not the DN of a group", dn)
			return m, nil //nolint:nilerr // one bad member must not hold back all other permissions
		}
		return member{name: valueOf(parsed.RDNs[0])}, nil
	case l.is("legacyGroupMapping"):
		m.name = withoutCN.Replace(dn)
		if strings.Contains(m.name, ",") {
			l.note("member %.200q stands for the group %.200q; you may want legacyGroupMapping=false",
				dn, m.name)
		}
	default:
		if m, err = l.lookUp(dn); err != nil {
			return m, err
		}
	}
	switch names := l.options["groupClass"]; {
	case m.isUser && m.name == "*": // a user of that name is no wildcard
		return member{}, nil
	case m.isUser, m.name == "*", names == "groups":
		return m, nil
	case names == "users":
		return member{m.name, true}, nil
	}
	return member{}, nil
}

// lookUp reads a member's entry, which says whether it is a group or a user.
func (l *loader) lookUp(dn string) (member, error) {
	groupName, userName := l.options["groupNameAttribute"], l.options["userNameAttribute"]
	result, err := l.Search(&goldap.SearchRequest{BaseDN: dn, Scope: goldap.ScopeBaseObject,
		DerefAliases: goldap.DerefAlways, Filter: "(objectClass=*)",
		Attributes: []string{"objectClass", groupName, userName}})
	if goldap.IsErrorAnyOf(err, goldap.LDAPResultNoSuchObject, goldap.LDAPResultInvalidDNSyntax,
		goldap.LDAPResultReferral, goldap.LDAPResultInsufficientAccessRights) ||
		err == nil && len(result.Entries) == 0 {
		l.note("member %.200q does not exist, or connectionUsername may not read it", dn)
		return member{}, nil
	}
	if err != nil {
		return member{}, errors.New(err.Error()) // its code must not be taken for the search's own
	}
	e := result.Entries[0]
	has := func(option string) bool {
		return slices.ContainsFunc(e.GetEqualFoldAttributeValues("objectClass"), func(c string) bool {
			return strings.EqualFold(c, l.options[option])
		})
	}
	isUser := has("userObjectClass")
	if isUser == has("groupObjectClass") {
		l.note("member %.200q must have either groupObjectClass or userObjectClass", dn)
		return member{}, nil
	}
	option := "groupNameAttribute"
	if isUser {
		option = "userNameAttribute"
	}
	name := e.GetEqualFoldAttributeValue(l.options[option])
	if name == "" {
		l.note("member %.200q has no attribute %.100q, or connectionUsername may not read it; set %s"+
			" to the attribute with its name", dn, l.options[option], option)
	}
	return member{name, isUser}, nil
}

func (l *loader) note(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if len(l.notes) < maxNotes && !slices.Contains(l.notes, text) {
		l.notes = append(l.notes, text)
	}
}
