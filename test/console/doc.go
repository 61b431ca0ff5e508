// Package console tests the web console in Chromium, against two Hopwire brokers and a real
// ActiveMQ with live traffic. The Go test sets up the network, and console/test has the steps in
// the browser. CONSOLE_STEPS=PATTERN runs only the steps whose names match.
package console
