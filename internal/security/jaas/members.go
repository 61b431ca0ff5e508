package jaas

import (
	"maps"
	"slices"
	"strings"
)

// groupFile is a file of groups with the users of all modules that read it.
type groupFile struct {
	path      string
	members   memberships
	users     map[string]bool
	userFiles []string
}

// CheckMembers finds the members of groups who are no users. It is apart from Check, which a
// running broker calls often.
func (a *Authenticator) CheckMembers() (problems []*Problem) {
	files := map[string]*groupFile{}
	for _, name := range []string{a.options.PasswordRealm, a.options.CertificateRealm} {
		if name == "" {
			continue
		}
		r, err := a.realm(name)
		if err != nil {
			continue // Check reports it
		}
		for _, s := range r.steps {
			addGroupFile(files, s.module)
		}
	}
	for _, path := range slices.Sorted(maps.Keys(files)) {
		problems = append(problems, files[path].problems()...)
	}
	return problems
}

func addGroupFile(files map[string]*groupFile, of module) {
	var groups *file[memberships]
	var userFile string
	var users []string
	// Check reports a file that cannot be read. Its content is then empty.
	switch m := of.(type) {
	case propertiesModule:
		known, _ := m.users.get()
		users = slices.Collect(maps.Keys(known))
		userFile = m.users.path
		groups = m.groups
	case certificateModule:
		known, _ := m.users.get()
		users = slices.Collect(maps.Values(known.exact))
		for _, p := range known.patterns {
			users = append(users, p.user)
		}
		userFile = m.users.path
		groups = m.groups
	default:
		return
	}
	f := files[groups.path]
	if f == nil {
		members, _ := groups.get()
		f = &groupFile{path: groups.path, members: members, users: map[string]bool{}}
		files[groups.path] = f
	}
	if !slices.Contains(f.userFiles, userFile) {
		f.userFiles = append(f.userFiles, userFile)
	}
	for _, user := range users {
		f.users[user] = true
	}
}

func (f *groupFile) problems() (problems []*Problem) {
	if len(f.users) == 0 {
		return nil // the fault is in the file of users
	}
	where := strings.Join(f.userFiles, " or ")
	hasUser := false
	for _, member := range slices.Sorted(maps.Keys(f.members)) {
		// Blanks and quotes have warnings of their own.
		switch name := strings.Trim(member, " \t\""); {
		case f.users[name]:
			hasUser = true
		case name != "" && len(problems) < maxWarnings:
			problems = append(problems, &Problem{Suspect, f.path, 0,
				"member " + quote(name) + " of group " + quote(f.members[member][0]) + " is no user in " +
					where,
				"nobody gets the group's permissions by that name",
				"write the name exactly as there, and separate names with commas"})
		}
	}
	if hasUser || len(problems) == 0 {
		return problems
	}
	// This may be a file of users, so the names may be passwords.
	return []*Problem{{Suspect, f.path, 0, "no member of any group is a user in " + where,
		"no user has the permissions of a group",
		"write each line as group=user,user, with the names exactly as there"}}
}
