// Package dist tests the release artifacts as a user gets them: it builds the archive, the Debian
// package and the container image for this machine, unpacks them outside the checkout, and runs
// brokers from them.
package dist
