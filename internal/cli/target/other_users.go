package target

import (
	"fmt"
	"slices"
	"strings"

	"hopwire/internal/manage"
	"hopwire/internal/manage/control"
)

// otherUserHint returns a suffix for an error if another user runs, or may run, a broker with this
// name.
func otherUserHint(name string, others []control.Other) string {
	var have, hidden []string
	for _, o := range others {
		switch o.Name {
		case "":
			hidden = append(hidden, fmt.Sprint(o.UID))
		case name:
			have = append(have, fmt.Sprintf("pid %d of user %d", o.PID, o.UID))
		}
	}
	switch {
	case len(have) > 0:
		return "; another user runs a broker with that name (" + strings.Join(have, ", ") +
			"): run the command as that user"
	case len(hidden) > 0:
		return "; the brokers of user " + strings.Join(hidden, ", ") +
			" are not visible: run the command as that user"
	}
	return ""
}

// OtherUsersHint returns a suffix for an error that lists the brokers of other users, which this
// user cannot manage. It returns "" if none are known.
func OtherUsersHint(others []control.Other) string {
	var brokers []string
	for _, o := range others {
		if o.PID > 0 {
			brokers = append(brokers, fmt.Sprintf("%s, pid %d of user %d", o.Name, o.PID, o.UID))
		} else {
			brokers = append(brokers, fmt.Sprintf("user %d, not visible", o.UID))
		}
	}
	slices.Sort(brokers)
	if n := len(brokers); n > maxOtherBrokers {
		brokers = append(brokers[:maxOtherBrokers], fmt.Sprintf("%d more", n-maxOtherBrokers))
	}
	if len(brokers) == 0 {
		return ""
	}
	return "; other users have brokers (" + strings.Join(brokers, "; ") +
		"): run the command as that user"
}

// maxOtherBrokers limits the brokers that OtherUsersHint lists.
const maxOtherBrokers = 5

// SameNames returns a line for each name that several running brokers share, including those of
// other users.
func SameNames(shown []*manage.Status, others []control.Other) (lines []string) {
	of := map[string][]string{}
	var names []string
	for _, st := range shown {
		if of[st.Broker] == nil {
			names = append(names, st.Broker)
		}
		if st.Waits != "" {
			continue // a slave legitimately has its master's name
		}
		of[st.Broker] = append(of[st.Broker], fmt.Sprintf("pid %d", st.PID))
	}
	for _, o := range others {
		if of[o.Name] != nil {
			of[o.Name] = append(of[o.Name], fmt.Sprintf("pid %d of user %d", o.PID, o.UID))
		}
	}
	for _, name := range names {
		if n := len(of[name]); n > 1 {
			lines = append(lines, fmt.Sprintf("%d running brokers have the name %s: %s", n, name,
				strings.Join(of[name], "; ")))
		}
	}
	return lines
}

// StillRunning returns a line for each broker of another user that has the name of a stopped one.
func StillRunning(name string, others []control.Other) (lines []string) {
	for _, o := range others {
		if o.Name == name {
			lines = append(lines, fmt.Sprintf("another broker named %s (pid %d of user %d) is still"+
				" running; stop it as that user", name, o.PID, o.UID))
		}
	}
	slices.Sort(lines)
	return lines
}
