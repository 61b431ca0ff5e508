package jetty

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"

	"hopwire/internal/base/advice"
	"hopwire/internal/java/properties"
)

// Slips finds the lines of a realm's file that are valid, but probably not what was meant. roles
// are those that give a permission. No result quotes what follows a name, which may be a password.
func Slips(data []byte, roles []string) (slips []advice.Advice) {
	file := properties.ReadLists(data)
	lines, repeated := file.Values, file.Repeated
	slices.Sort(repeated)
	for _, name := range slices.Sorted(maps.Keys(lines)) {
		u, err := parseUser(lines[name])
		if err != nil {
			continue // it is one of Realm.Problems
		}
		add := func(text, fix string) {
			slips = append(slips, advice.Advice{Text: fmt.Sprintf("user %.100q %s", name, text), Fix: fix})
		}
		if _, isRepeated := slices.BinarySearch(repeated, name); isRepeated {
			add("has more than one line, and only the last one counts", "keep one line")
		}
		password, _, _ := strings.Cut(lines[name], ",")
		if properties.IsQuoted(name) || properties.IsQuoted(strings.TrimSpace(password)) {
			add("has quotes, which are part of the name or the password", "remove them")
		}
		// Without a comma, the roles are the end of the password.
		meant := words(strings.Join(u.roles, " "))
		if all := words(password); len(u.roles) == 0 && len(all) > 1 {
			meant = all[1:]
		}
		for _, role := range slices.Compact(slices.Sorted(slices.Values(roles))) {
			isMeant := slices.ContainsFunc(meant, func(w string) bool { return strings.EqualFold(w, role) })
			if isMeant && !slices.Contains(u.roles, role) {
				add(fmt.Sprintf("does not have the role %q, but something like it", role),
					"write the role exactly so, after a comma, and without quotes or a comment")
			}
		}
	}
	return slips[:min(len(slips), maxProblems)]
}

// words splits a text at what people write in place of a comma. It leaves out a comment.
func words(text string) []string {
	text, _, _ = strings.Cut(text, " #")
	return strings.FieldsFunc(text, func(r rune) bool {
		return unicode.IsSpace(r) || strings.ContainsRune(properties.Quotes+";", r)
	})
}
