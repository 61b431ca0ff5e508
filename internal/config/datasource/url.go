package datasource

import (
	"net/url"
	"regexp"
	"strings"
)

// Error is a setting that cannot be used.
type Error struct {
	Text string // describes the mistake
	Fix  string // what to do about it
}

func (e *Error) Error() string { return e.Text + "; " + e.Fix }

// OtherDatabase is the error for a database that is not PostgreSQL. name may be "".
func OtherDatabase(name string) *Error {
	text := "the data source is not for PostgreSQL"
	if name != "" {
		text = "the data source is for " + name
	}
	return &Error{text + ", and Hopwire keeps messages in no other database than PostgreSQL",
		`use a PostgreSQL data source or <kahaDB directory="..."/>, and move the waiting messages ` +
			"with hopwire drain"}
}

// Settings are pgjdbc's connection properties, by their names in lower case.
type Settings map[string]string

// aliases are the names that URLs, data source classes and pools have for the same property.
var aliases = map[string]string{
	"pghost": "host", "servername": "host", "servernames": "host",
	"pgport": "port", "portnumber": "port", "portnumbers": "port",
	"pgdbname": "dbname", "databasename": "dbname",
	"username": "user", "schema": "currentschema", "defaultschema": "currentschema",
}

func canonical(name string) string {
	name = strings.ToLower(strings.TrimSpace(name))
	if alias, ok := aliases[name]; ok {
		return alias
	}
	return name
}

// Set sets a property under any of its names.
func (s Settings) Set(name, value string) { s[canonical(name)] = value }

// Reads reports whether a property matters to Source. The others tune the driver or the pool.
func Reads(name string) bool {
	switch canonical(name) {
	case "host", "port", "dbname", "user", "password", "currentschema", "applicationname", "options",
		"connecttimeout", "targetservertype", "ssl", "sslmode", "sslrootcert", "sslcert", "sslkey",
		"sslpassword", "sslfactory", "sslfactoryarg", "sslnegotiation", "channelbinding":
		return true
	}
	return isRefused(canonical(name))
}

const urlForm = "write it as jdbc:postgresql://HOST:PORT/DATABASE?NAME=VALUE&amp;NAME=VALUE"

var subprotocol = regexp.MustCompile(`^jdbc:([a-z0-9-]{1,24}):`)

// SetURL sets the properties that a JDBC URL names. The forms are jdbc:postgresql:DATABASE and
// jdbc:postgresql://HOST:PORT,HOST:PORT/DATABASE, where each part may be missing, followed by
// ?NAME=VALUE&NAME=VALUE.
func (s Settings) SetURL(text string) *Error {
	text = strings.TrimSpace(text)
	rest, ok := strings.CutPrefix(text, "jdbc:postgresql:")
	if m := subprotocol.FindStringSubmatch(text); !ok && m != nil {
		return OtherDatabase(m[1])
	} else if !ok {
		return &Error{"the data source's URL does not begin with jdbc:postgresql:", urlForm}
	}
	database, query, _ := strings.Cut(rest, "?")
	if server, ok := strings.CutPrefix(database, "//"); ok {
		if strings.Contains(server, "@") {
			return &Error{"the data source's URL has an @ before its parameters",
				"give the login as ?user=NAME&amp;password=PASSWORD, or as properties of the bean"}
		}
		server, database, _ = strings.Cut(server, "/")
		s.setServers(server)
	} else if database == "/" {
		database = ""
	}
	pairs := strings.Split(query, "&")
	if database != "" {
		pairs = append([]string{"dbname=" + database}, pairs...)
	}
	for _, pair := range pairs {
		name, value, _ := strings.Cut(pair, "=")
		value, err := url.QueryUnescape(value)
		if err != nil {
			return &Error{"the data source's URL has a % that two hexadecimal digits do not follow",
				"write a % as %25"}
		}
		s.Set(name, value)
	}
	return nil
}

// setServers sets the lists of hosts and ports from HOST:PORT,HOST:PORT.
func (s Settings) setServers(list string) {
	var hosts, ports []string
	for server := range strings.SplitSeq(list, ",") {
		host, port := server, ""
		if i := strings.LastIndexByte(server, ':'); i > strings.LastIndexByte(server, ']') {
			host, port = server[:i], server[i+1:]
		}
		hosts, ports = append(hosts, host), append(ports, port)
	}
	s["host"], s["port"] = strings.Join(hosts, ","), strings.Join(ports, ",")
}
