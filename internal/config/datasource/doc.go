// Package datasource interprets the connection settings of JDBC drivers: PostgreSQL's pgjdbc, and
// the Connector/J of MySQL and of MariaDB.
//
// Package config collects a data source bean's URL and properties in Settings, and Settings.Source
// turns them into a Source with the driver's defaults. Package jdbc connects to a Source.
//
// No error of this package repeats a value, because a mistyped URL can put its password anywhere.
package datasource
