// Package configcheck finds out what configuration files would do on Hopwire, for `hopwire check`,
// `hopwire start --check` and the warnings of a start.
//
// Read collects the findings of one file: those of the reader (package config), those about the
// broker as a whole (Broker) and those about its store directory (Store). Check combines the files
// into a Report, and adds the findings about the network that they form (package topology).
//
// The package reads the disk. It writes nothing, opens no port and resolves no host name.
package configcheck
