package configcheck

import (
	"cmp"
	"fmt"
	"html"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"hopwire/internal/base/charset"
	"hopwire/internal/config"
	"hopwire/internal/java/jetty"
	"hopwire/internal/java/properties"
	"hopwire/internal/netio/tlsconfig/keystore"
	"hopwire/internal/security/loginconfig"
	"hopwire/internal/setup/settings"
)

// minPassword is the shortest password that passes, as in NIST SP 800-63B.
const minPassword = 8

// guesses returns the passwords that an intruder tries first, in lower case.
func guesses(user string) []string {
	return []string{strings.ToLower(user), "password", "password1", "changeit", "changeme",
		"change-me", "activemq", "admin123", "12345678", "123456789"}
}

func isWeak(user, password string) bool {
	return len(password) < minPassword || jetty.IsStock(user, password) ||
		slices.Contains(guesses(user), strings.ToLower(password))
}

func weakPassword(at config.Pos, whose string) Finding {
	return Finding{Pos: at, Text: whose + " has a short or well-known password",
		Consequence: "it can be guessed",
		Fix:         "set a random one, such as the output of openssl rand -hex 16"}
}

func clientsLogIn(f *File) (out []Finding) {
	b := f.Config.Broker()
	if len(reachable(b)) == 0 {
		return nil
	}
	admitsAll := func(at config.Pos, text, fix string) {
		out = append(out, Finding{Pos: at, Text: text,
			Consequence: "whoever reaches a port gets in", Fix: fix})
	}
	if !b.Authenticates() {
		admitsAll(b.Pos, "broker "+b.Name+" has no authentication plugin",
			"add one; see docs/security/security.md")
	}
	if b.Auth != nil {
		if b.Auth.Anonymous {
			admitsAll(b.Pos, "anonymousAccessAllowed is set", "give each client a user, and remove it")
		}
		for _, u := range b.Auth.Users {
			if isWeak(u.Name, u.Password) {
				out = append(out, weakPassword(u.Pos, "user "+u.Name))
			}
		}
	}
	for _, m := range passwordModules(b.JAAS) {
		if strings.HasSuffix(m.Class, ".GuestLoginModule") {
			admitsAll(config.Pos{File: b.JAAS.File, Line: m.Line}, "the realm has a GuestLoginModule",
				"give each client a user, and remove the module")
		}
		path := usersFile(b.JAAS, m)
		for _, user := range weakUsers(path) {
			out = append(out, weakPassword(config.Pos{File: path}, "user "+user))
		}
	}
	return out
}

// passwordModules returns the login modules that check passwords. j may be nil. loginFiles reports
// a file that cannot be read.
func passwordModules(j *config.JAAS) []loginconfig.Module {
	if j == nil || j.PasswordRealm == "" {
		return nil
	}
	text, err := config.ReadRegularFile(j.File)
	if err != nil {
		return nil
	}
	realms, err := loginconfig.Parse(charset.Text(text), j.Properties())
	if err != nil {
		return nil
	}
	if modules, found := realms[j.PasswordRealm]; found {
		return modules
	}
	return realms["other"]
}

// usersFile returns the path of a module's file of passwords, or "".
func usersFile(j *config.JAAS, m loginconfig.Module) string {
	name := m.Options["org.apache.activemq.jaas.properties.user"]
	if name == "" || filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(cmp.Or(m.Options["baseDir"], filepath.Dir(j.File)), name)
}

// weakUsers returns the users of a file of passwords whose password is weak.
func weakUsers(path string) (users []string) {
	text, _ := config.ReadRegularFile(path) // without the file there are no users
	passwords := properties.Read(text).Values
	for _, user := range slices.Sorted(maps.Keys(passwords)) {
		if isWeak(user, passwords[user]) {
			users = append(users, user)
		}
	}
	return users
}

// weakConsoleUsers returns the console's users whose password is weak.
func weakConsoleUsers(w *config.Web) (users []string) {
	for _, m := range passwordModules(w.JAAS) {
		users = append(users, weakUsers(usersFile(w.JAAS, m))...)
	}
	if w.Users == "" {
		return users
	}
	realm, err := settings.UsersFile(w.Users).Read()
	if err != nil {
		return users // webServer reports it
	}
	stock := realm.StockUsers()
	text, _ := config.ReadRegularFile(w.Users) // it has just been read
	lines := properties.ReadLists(text).Values
	for _, user := range slices.Sorted(maps.Keys(lines)) {
		written, _, _ := strings.Cut(lines[user], ",")
		password, _ := jetty.Deobfuscate(strings.TrimSpace(written)) // a damaged one admits nobody
		// A hash does not show the length of its password, so only guessing finds a weak one.
		logsInWeakly := func(guess string) bool {
			_, ok := realm.Check(user, guess)
			return ok && isWeak(user, guess)
		}
		tries := append(guesses(user), password)
		if slices.Contains(stock, user) || slices.ContainsFunc(tries, logsInWeakly) {
			users = append(users, user)
		}
	}
	return users
}

// directoriesInClearText finds the login modules and the permissions that use LDAP without TLS.
func directoriesInClearText(b *config.Broker) (out []Finding) {
	for _, m := range passwordModules(b.JAAS) {
		if dialsPlainLDAP(m.Options) {
			out = append(out, Finding{Pos: config.Pos{File: b.JAAS.File, Line: m.Line},
				Text:        "the login module dials its directory without TLS",
				Consequence: "the users' passwords cross the network in clear text", Fix: "use ldaps://"})
		}
	}
	if a := b.Authorization; a != nil && a.LDAP != nil && dialsPlainLDAP(a.LDAP.Attributes()) {
		out = append(out, Finding{Pos: a.LDAP.Pos,
			Text:        "the permissions are read from a directory without TLS",
			Consequence: "its password and the permissions cross the network in clear text",
			Fix:         "use ldaps://"})
	}
	return out
}

// dialsPlainLDAP reports whether the options of an LDAP client let it dial another machine without
// TLS.
func dialsPlainLDAP(options map[string]string) bool {
	isPlain := func(text string) bool {
		u, err := url.Parse(text)
		return err == nil && u.Scheme == "ldap" && !onLoopback(u.Hostname())
	}
	return !strings.EqualFold(options["connectionProtocol"], "ssl") &&
		slices.ContainsFunc(strings.Fields(options["connectionURL"]), isPlain)
}

func secretsArePrivate(f *File) (out []Finding) {
	for _, path := range secretFiles(f) {
		if isWorldReadable(path) {
			out = append(out, Finding{Pos: config.Pos{File: path},
				Text:        "the file has a password or a key, and every user of this machine can read it",
				Consequence: "they can log in with it", Fix: fmt.Sprintf("run chmod o-r %q", path)})
		}
	}
	return out
}

// secretFiles returns the files with a broker's keys and passwords.
func secretFiles(f *File) (paths []string) {
	b := f.Config.Broker()
	addKeys := func(k keystore.Files) { paths = append(paths, cmp.Or(k.KeyFile, k.KeyStore)) }
	for _, used := range b.SSLContexts() {
		addKeys(used.Files)
	}
	realms := []*config.JAAS{b.JAAS}
	if w := f.Config.Web; w != nil {
		realms = append(realms, w.JAAS)
		paths = append(paths, w.Users)
		for _, p := range w.Ports {
			if p.Keys != nil {
				addKeys(*p.Keys)
			}
		}
	}
	for _, j := range realms {
		for _, m := range passwordModules(j) {
			paths = append(paths, usersFile(j, m))
			if m.Options["connectionPassword"] != "" || m.Options["consoleClientSecret"] != "" {
				paths = append(paths, j.File)
			}
		}
	}
	// The XML and its property files count if a password stands in them, and not only its name.
	secrets := passwordsOf(b)
	for path, text := range f.sources {
		if containsAny(string(text), secrets) {
			paths = append(paths, path)
		}
	}
	slices.Sort(paths)
	return slices.DeleteFunc(slices.Compact(paths), func(path string) bool { return path == "" })
}

// containsAny reports whether one of some values stands in a file, as it is or with the escapes of
// XML or of a property file.
func containsAny(text string, values []string) bool {
	readings := slices.AppendSeq([]string{text, html.UnescapeString(text)},
		maps.Values(properties.Decode(text)))
	all := strings.Join(readings, "\n")
	return slices.ContainsFunc(values, func(value string) bool { return strings.Contains(all, value) })
}

// passwordsOf returns the passwords and tokens of a broker's settings.
func passwordsOf(b *config.Broker) (all []string) {
	if b.Auth != nil {
		for _, u := range b.Auth.Users {
			all = append(all, u.Password)
		}
	}
	for _, n := range b.Networks {
		all = append(all, n.Password, n.RemotePassword)
	}
	if r := b.Persistence.Replication; r != nil {
		all = append(all, r.Token)
	}
	if a := b.Authorization; a != nil && a.LDAP != nil {
		all = append(all, a.LDAP.Attributes()["connectionPassword"])
	}
	if d := b.Persistence.Database; d != nil {
		all = append(all, d.Password)
	}
	return slices.DeleteFunc(all, func(password string) bool { return password == "" })
}

// isWorldReadable reports whether any user can reach and read a file. On Windows, access lists
// decide that, which it does not read.
func isWorldReadable(path string) bool {
	const othersRead, othersSearch = 0o004, 0o001
	permits := func(path string, bit os.FileMode) bool {
		info, err := os.Stat(path)
		return err == nil && info.Mode()&bit != 0
	}
	path, err := filepath.Abs(path)
	if err == nil {
		path, err = filepath.EvalSymlinks(path)
	}
	if err != nil || runtime.GOOS == "windows" || !permits(path, othersRead) {
		return false
	}
	for dir := filepath.Dir(path); permits(dir, othersSearch); dir = filepath.Dir(dir) {
		if dir == filepath.Dir(dir) {
			return true
		}
	}
	return false
}
