// Package dist tests the release artifacts as a user gets them: it builds the archive, the
// packages and the container image for this machine, unpacks them outside the checkout, and runs
// the demo and brokers from them.
package dist
