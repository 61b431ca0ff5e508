package security

// Roster lists the users that one plugin or login module admits. It contains no secret.
type Roster struct {
	Source string              // the plugin or module, for a reader
	Groups map[string][]string // by user; the caller must not modify the lists
	// Unlisted says why the source admits users that are not in Groups, or is "".
	Unlisted string
}

// Roster returns the current users.
func (s *Simple) Roster() Roster {
	t := s.current.Load()
	r := Roster{Source: "simpleAuthenticationPlugin", Groups: map[string][]string{}}
	for name := range t.users {
		r.Groups[name] = t.users[name].principal.Groups
	}
	if t.anonymous != nil {
		r.Unlisted = "a client without a user name and password is admitted as " + t.anonymous.User
		if _, isTaken := r.Groups[t.anonymous.User]; !isTaken {
			r.Groups[t.anonymous.User] = t.anonymous.Groups
		}
	}
	return r
}
