package datasource

import (
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

const mysqlForm = "write it as jdbc:mysql://HOST:PORT/DATABASE?NAME=VALUE&amp;NAME=VALUE"

// mysqlURL has the hosts, the database and the parameters. A word such as loadbalance may follow
// the scheme; it says how the driver spreads its connections, and Hopwire always needs the primary.
var mysqlURL = regexp.MustCompile(
	`(?s)^jdbc:(?:mysql|mariadb):(?:[a-z-]+:)?//([^/?]*)(?:/([^?]*))?(?:\?(.*))?$`)

// setMySQLURL is SetURL for Connector/J, of MySQL and of MariaDB.
func (s Settings) setMySQLURL(text string) *Error {
	m := mysqlURL.FindStringSubmatch(text)
	if m == nil {
		return &Error{"the data source's URL has no // before its hosts", mysqlForm}
	}
	if strings.Contains(m[2], "@") {
		return &Error{"the data source's URL has an @ in the name of its database",
			"give the login as ?user=NAME&amp;password=PASSWORD, or as properties of the bean"}
	}
	pairs := strings.Split(m[3], "&")
	if m[2] != "" {
		pairs = append([]string{"dbname=" + m[2]}, pairs...)
	}
	hosts, shared, err := mysqlHosts(m[1])
	if err != nil {
		return err
	}
	for _, pair := range append(pairs, shared...) {
		name, value, _ := strings.Cut(pair, "=")
		if s.Driver() != MariaDB { // which takes a value as it is
			var err error
			value, err = url.QueryUnescape(value)
			if err != nil {
				return errEscape
			}
		}
		s.Set(name, value)
	}
	s.setServers(strings.Join(hosts, ","))
	return nil
}

// mysqlHost matches one element of a list of hosts: a login, and then either HOST:PORT,
// (NAME=VALUE,NAME=VALUE) or address=(NAME=VALUE)(NAME=VALUE).
var mysqlHost = regexp.MustCompile(`^\s*(?:([^@,()]*)@)?\s*(?:(?:address=)?((?:\([^()]*\))+)|` +
	`([^@,()]*))\s*(?:,|$)`)

// mysqlHosts returns each host as HOST:PORT, and the other properties that the list gives them, as
// NAME=VALUE. All hosts must have the same ones.
func mysqlHosts(list string) (hosts, shared []string, _ *Error) {
	for first := true; first || list != ""; first = false {
		m := mysqlHost.FindStringSubmatch(list)
		if m == nil || len(hosts) > maxHosts {
			return nil, nil, &Error{"the hosts in the data source's URL cannot be read", mysqlForm}
		}
		list = list[len(m[0]):]
		own := Settings{}
		for pair := range strings.FieldsFuncSeq(m[2], func(c rune) bool {
			return strings.ContainsRune("(),", c)
		}) {
			name, value, _ := strings.Cut(pair, "=")
			own.Set(name, strings.TrimSpace(value))
		}
		if user, password, has := strings.Cut(m[1], ":"); has {
			own["user"], own["password"] = user, password
		} else if user != "" {
			own["user"] = user
		}
		host := m[3]
		if m[2] != "" {
			host = "[" + strings.Trim(own["host"], "[]") + "]:" + own["port"]
		}
		var pairs []string
		for _, name := range slices.Sorted(maps.Keys(own)) {
			if name != "host" && name != "port" && Reads(name) {
				pairs = append(pairs, name+"="+own[name])
			}
		}
		if !first && !slices.Equal(pairs, shared) {
			return nil, nil, &Error{"the hosts in the data source's URL have different logins or options",
				"give them once for all hosts, after the ?"}
		}
		hosts, shared = append(hosts, host), pairs
	}
	return hosts, shared, nil
}
