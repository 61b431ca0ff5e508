package jaas

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"hopwire/internal/security/httplogin"
	"hopwire/internal/security/oidc"
)

const (
	fileOptions = " baseDir reload decrypt algorithm"
	ldapOptions = "initialContextFactory connectionURL connectionUsername connectionPassword" +
		" connectionProtocol authentication userBase userSearchMatching userSearchSubtree roleBase" +
		" roleName roleSearchMatching roleSearchSubtree userRoleName expandRoles expandRolesMatching"
)

// knownOptions lists the options that ActiveMQ's modules read, besides debug.
var knownOptions = map[string]string{
	activeMQ + "PropertiesLoginModule": activeMQ + "properties.user " + activeMQ +
		"properties.group" + fileOptions,
	activeMQ + "TextFileCertificateLoginModule": activeMQ + "textfiledn.user " + activeMQ +
		"textfiledn.group" + fileOptions,
	activeMQ + "GuestLoginModule": activeMQ + "guest.user " + activeMQ +
		"guest.group credentialsInvalidate",
	activeMQ + "LDAPLoginModule": ldapOptions,
	activeMQ + "EncryptableLDAPLoginModule": ldapOptions +
		" encryptionPassword encryptionAlgorithm passwordEnvName",
	httpClass:   httplogin.Options,
	oidcClass:   oidc.ArtemisOptions,
	oauth2Class: oidc.ActiveMQOptions,
}

// maxSlippedTimeout is the largest httpTimeout that is taken for a number of seconds.
const maxSlippedTimeout = 60

// checkTimeouts finds the values of httpTimeout that were meant as seconds.
func (r realm) checkTimeouts(file string) (problems []*Problem) {
	for _, s := range r.steps {
		if ms, err := strconv.Atoi(s.Options["httpTimeout"]); err == nil && ms <= maxSlippedTimeout {
			meant := 1000 * ms
			if s.Class == httpClass {
				meant = min(meant, httplogin.MaxTimeoutMs)
			}
			problems = append(problems, &Problem{Severity: Caution, File: file, Line: s.Line,
				Text:        fmt.Sprintf("httpTimeout is only %d ms", ms),
				Consequence: "logins cannot be checked whenever an answer takes longer",
				Fix:         fmt.Sprintf("for %d s, write httpTimeout=%d", meant/1000, meant)})
		}
	}
	return problems
}

// checkOptions finds values in another encoding than UTF-8, and the options that no module reads.
// Java ignores them silently, so that a misspelt reload=true leaves removed users their access.
func (r realm) checkOptions(file string) (problems []*Problem) {
	for _, s := range r.steps {
		known := strings.Fields(knownOptions[s.Class])
		for _, name := range slices.Sorted(maps.Keys(s.Options)) {
			if len(known) > 0 && name != "debug" && !slices.Contains(known, name) &&
				len(problems) < maxWarnings {
				problems = append(problems, &Problem{Severity: Suspect, File: file, Line: s.Line,
					Text:        fmt.Sprintf("the login module has no option %.100q", name),
					Consequence: "it is ignored, as in ActiveMQ",
					Fix:         "remove it, or use one of " + strings.Join(known, ", ")})
			}
			if !utf8.ValidString(s.Options[name]) && len(problems) < maxWarnings {
				problems = append(problems, &Problem{Severity: Suspect, File: file, Line: s.Line,
					Text:        fmt.Sprintf("the value of the option %.100q is not UTF-8", name),
					Consequence: "names and passwords with characters outside ASCII do not match",
					Fix:         saveAsUTF8})
			}
		}
	}
	return problems
}
