// Package unittests runs ActiveMQ's own unit tests, unmodified, against Hopwire. `make unittests`
// fetches them, already compiled, and docs/contributing/activemq-tests.md has the results.
//
// Those tests configure and start brokers in their own JVM. The program in the java directory
// intercepts the start, writes the broker's settings into an activemq.xml, and starts a Hopwire
// process with that file. A method that fails is repeated with a real ActiveMQ behind the same
// stand-in. If the method fails there too, it cannot run outside its JVM, and proves nothing.
//
// testdata/results.txt lists the classes with their results. The flag -update rewrites the lines of
// the classes that ran.
package unittests
