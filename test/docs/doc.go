// Package docs tests the manual: its links lead somewhere, its index lists every page, the pages
// that the sources name exist, the XML of its how-tos is served, the tutorial and the Go
// client's examples work as they are written, and the static site can be searched offline.
//
// The page for production is followed too, with a namespace for each of its hosts.
package docs
