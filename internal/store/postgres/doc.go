// Package postgres is the dialect of package sqlstore for PostgreSQL.
//
// schema.sql has the tables of format 1. Each call is one transaction in one round trip, and each
// statement takes its rows as one array for each column. Behind a connection pooler, a connection
// keeps no state between transactions (connection.go).
//
// A new master ends the old one's open transaction, for which both must log in with the same role.
// A message must be smaller than 1 GB, which is PostgreSQL's limit for a value.
package postgres
