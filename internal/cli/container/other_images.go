package container

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// Other images of ActiveMQ have other directories and variables. Their logins apply to the default
// configuration; see UseDefaultBroker. Hopwire only warns about the rest, because using it would
// change the store or the users of a container that works without it.

// otherHomes match the directories beside ACTIVEMQ_HOME in which other images install ActiveMQ.
var otherHomes = []string{"activemq", "apache-activemq-*"}

// replacement is how this image provides what another image's variable asks for.
type replacement struct {
	variable string // that shows that the advice has been followed, or "" if it takes a file
	advice   string
}

var (
	clientLogin = replacement{"ACTIVEMQ_CONNECTION_PASSWORD",
		"for the clients' login, set ACTIVEMQ_CONNECTION_USER and ACTIVEMQ_CONNECTION_PASSWORD"}
	webLogin = replacement{"ACTIVEMQ_WEB_PASSWORD",
		"for the console's login, set ACTIVEMQ_WEB_USER and ACTIVEMQ_WEB_PASSWORD"}
	// moduleLogin stands in for clientLogin, whose variables stop a broker that has login modules.
	moduleLogin = replacement{advice: "for the clients' login, add the user to your login modules"}
)

var (
	xmlComment = regexp.MustCompile(`(?s)<!--.*?-->`)
	jaasPlugin = regexp.MustCompile(`[jJ]aas\w*AuthenticationPlugin`)
)

// otherVariables are from the images of Alfresco, Islandora and symptoma.
var otherVariables = []struct {
	names        []string
	replacements []replacement
}{
	{[]string{"ACTIVEMQ_ADMIN_LOGIN", "ACTIVEMQ_ADMIN_PASSWORD"},
		[]replacement{clientLogin, webLogin}},
	{[]string{"ACTIVEMQ_USER", "ACTIVEMQ_USERNAME", "ACTIVEMQ_PASSWORD"}, []replacement{clientLogin}},
	{[]string{"ACTIVEMQ_WEB_ADMIN_NAME", "ACTIVEMQ_WEB_ADMIN_PASSWORD", "ACTIVEMQ_WEBADMIN_USERNAME",
		"ACTIVEMQ_WEBADMIN_PASSWORD"}, []replacement{webLogin}},
	{[]string{"ACTIVEMQ_BROKER_NAME"},
		[]replacement{{advice: "set brokerName in a mounted activemq.xml"}}},
	{[]string{"ACTIVEMQ_ENABLE_SCHEDULER"},
		[]replacement{{advice: "set schedulerSupport in a mounted activemq.xml"}}},
}

// Ignored returns a warning for each mount and variable that is meant for another image. file is
// the broker's configuration, or "" for the default. store is its store's directory, or "".
func (e *Environment) Ignored(file, store string) (warnings []string) {
	for _, pattern := range otherHomes {
		// Only an ACTIVEMQ_HOME with a stray bracket makes the pattern invalid.
		homes, _ := filepath.Glob(filepath.Join(e.home, "..", pattern))
		for _, home := range homes {
			warnings = append(warnings, e.ignoredMounts(home, file, store)...)
		}
	}
	return append(warnings, e.ignoredVariables(file)...)
}

func (e *Environment) ignoredMounts(home, file, store string) (warnings []string) {
	conf := filepath.Join(home, "conf")
	ownConf := filepath.Dir(e.File)
	// A mounted file may name a key store in conf, so then only a second activemq.xml is suspect.
	isMeant := exists(filepath.Join(conf, "activemq.xml")) || (file == "" && exists(conf))
	if isMeant && !contains(conf, file) && !contains(conf, ownConf) {
		warnings = append(warnings, fmt.Sprintf("%s is not read, so its logins and settings do not"+
			" apply; mount its files in %s, or set ACTIVEMQ_CONF=%[1]s", conf, ownConf))
	}
	if data := filepath.Join(home, "data"); store != "" && exists(data) && !contains(data, store) {
		warnings = append(warnings, fmt.Sprintf("the store is in %s, and not in the mount %s; to use"+
			" that mount and its messages in place of this store, set ACTIVEMQ_DATA=%[2]s", store, data))
	}
	return warnings
}

// contains reports whether path is dir or is below it, even through a link or a second mount. path
// need not exist.
func contains(dir, path string) bool {
	want, err := os.Stat(dir)
	for ; err == nil && path != filepath.Dir(path); path = filepath.Dir(path) {
		if info, err := os.Stat(path); err == nil && os.SameFile(info, want) {
			return true
		}
	}
	return false
}

func (e *Environment) ignoredVariables(file string) (warnings []string) {
	var text []byte // a variable that the file names is used as a placeholder
	if info, err := os.Stat(file); err == nil && info.Mode().IsRegular() {
		text, _ = os.ReadFile(file) // the broker has just read it
	}
	hasModules := jaasPlugin.Match(xmlComment.ReplaceAll(text, nil))
	for _, group := range otherVariables {
		if isLogin := group.replacements[0].variable != ""; isLogin && file == "" {
			continue
		}
		var names, advice []string
		for _, name := range group.names {
			if e.variable(name) != "" && !bytes.Contains(text, []byte(name)) {
				names = append(names, name)
			}
		}
		for _, r := range group.replacements {
			if r == clientLogin && hasModules {
				r = moduleLogin
			}
			if e.variable(r.variable) == "" {
				advice = append(advice, r.advice)
			}
		}
		if len(names) > 0 && len(advice) > 0 {
			warnings = append(warnings, "this image does not read "+strings.Join(names, " or ")+"; "+
				strings.Join(advice, "; "))
		}
	}
	return warnings
}
