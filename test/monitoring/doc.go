// Package monitoring tests the HTTP interfaces that monitoring tools and scripts use: Jolokia, the
// metrics, the XML lists and /api/message. It also checks the dashboard and the alert rules in
// monitoring/ against a real scrape.
package monitoring
