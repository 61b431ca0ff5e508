package datasource

import "strings"

// Driver is a JDBC driver. The drivers differ in their properties and defaults.
type Driver string

// The drivers.
const (
	PostgreSQL Driver = "postgresql"
	MySQL      Driver = "mysql"   // MySQL Connector/J of any version
	MySQL8     Driver = "mysql8"  // version 8 or later
	MariaDB    Driver = "mariadb" // MariaDB Connector/J, which also takes jdbc:mysql:
)

// DriverOf returns the driver that a Java class belongs to, or "".
func DriverOf(class string) Driver {
	in := func(javaPackage string) bool { return strings.HasPrefix(class, javaPackage+".") }
	switch {
	case in("org.postgresql"):
		return PostgreSQL
	case in("com.mysql.cj"):
		return MySQL8
	case in("com.mysql.jdbc"), in("org.gjt.mm.mysql"):
		return MySQL
	case in("org.mariadb.jdbc"):
		return MariaDB
	}
	return ""
}

// driverKey is not the name of a property, because Set puts those in lower case.
const driverKey = "Driver"

// SetDriver records the driver that a class has named. A URL for another one overrides it.
func (s Settings) SetDriver(d Driver) { s[driverKey] = string(d) }

// Driver returns the driver, or "" if neither a class nor a URL has named one.
func (s Settings) Driver() Driver { return Driver(s[driverKey]) }
