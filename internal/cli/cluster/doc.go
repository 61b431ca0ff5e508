// Package cluster writes the folders of hopwire init --hosts, and later adds and removes hosts,
// renews their certificates, and links two clusters. It opens no connection.
//
//	DIR/shared        what all hosts have in common, which Update copies into their folders
//	DIR/HOST/conf     what one host needs. Only host.properties and host.pem differ between hosts
//	DIR/applications  the trust store, the password, and a first program in each language
//	DIR/admin         the certificate authority's key, the list of hosts, the console's password
//
// The directory of a Migrated cluster has the hosts' hand-written files instead, and nothing for
// applications (migrated.go).
//
// No file is lost: one that gets a new content is first saved below DIR/admin/replaced.
// docs/start/production.md and docs/operating/cluster.md are the guides.
package cluster
