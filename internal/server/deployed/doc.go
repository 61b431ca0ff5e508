// Package deployed reads the record that hopwire deploy leaves beside a broker's configuration
// file, so that the broker can report which deployment it runs. It does nothing else with the
// record, and a record that is missing or damaged only means that no deployment is reported.
package deployed
