// Package docs tests the manual: its links lead somewhere, its index lists every page, the pages
// that the sources name exist, the XML of its how-tos is served, and the tutorial works as it is
// written.
package docs
