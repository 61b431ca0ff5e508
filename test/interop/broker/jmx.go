package broker

import "fmt"

// JMXOptions returns the options of a JVM for a JMX port on loopback, without a login.
func JMXOptions(port int) []string {
	const agent = "-Dcom.sun.management.jmxremote."
	return []string{fmt.Sprint(agent, "port=", port), fmt.Sprint(agent, "rmi.port=", port),
		agent + "host=127.0.0.1", agent + "authenticate=false", agent + "ssl=false",
		agent + "serial.filter.pattern=*", // by default, Java 25 refuses a ConcurrentHashMap
		"-Djava.rmi.server.hostname=127.0.0.1"}
}

// JMXURL returns the URL of a JMX port on loopback.
func JMXURL(port int) string {
	return fmt.Sprintf("service:jmx:rmi:///jndi/rmi://127.0.0.1:%d/jmxrmi", port)
}
