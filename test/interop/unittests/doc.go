// Package unittests runs those of ActiveMQ's own unit tests that need only a connection,
// unmodified, against a real ActiveMQ and against Hopwire. Tests that ActiveMQ itself fails are
// left out.
//
// The sources are not in this repository. $ACTIVEMQ_SOURCES must name a checkout of the tag
// activemq-5.17.2, or the test is skipped. docs/contributing/activemq-tests.md lists the tests.
//
// Those tests create a broker in their own JVM, with new BrokerService() or a vm: URL. The java
// directory has a stub of that class, which starts nothing, and vm: and tcp: transports that
// connect to the property hopwire.url instead. A test that needs more from the stub fails with
// NoSuchMethodError, and is not on the list.
package unittests
