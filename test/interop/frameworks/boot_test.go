package frameworks

import (
	"testing"

	"hopwire/test/kit/need"
)

const example = "../../../examples/spring-boot/src/main/"

func TestTheSpringBootExampleShipsEachOrderOnceThroughKillsOfBothBrokers(t *testing.T) {
	classpath := compile(t, example+"java/example/*.java", example+"resources",
		jarsIn(need.SpringBoot(t)))
	a, b := startPair(t)
	const atOnce = "&jms.redeliveryPolicy.initialRedeliveryDelay=0" +
		"&jms.redeliveryPolicy.redeliveryDelay=0"
	run(t, classpath, "example.Application", "--spring.profiles.active=warehouse",
		"--spring.activemq.broker-url="+failover(b)+atOnce)
	shop := run(t, classpath, "example.Application", "--spring.profiles.active=shop",
		"--spring.activemq.broker-url="+failover(a))

	var orders ledger
	// settle waits until nothing is unacknowledged, because a kill would rightly repeat that.
	settle := func() {
		shop.await("shipped", len(orders))
		for _, queue := range []string{"orders", "shipments"} {
			awaitSize(t, a, queue, 0)
			awaitSize(t, b, queue, 0)
		}
	}
	shop.enter(orders.add(10)...)
	settle()

	b.Kill9()
	shop.enter(orders.add(10)...) // these wait on a's disk
	shop.await("ordered", len(orders))
	a.Kill9()
	shop.enter(orders.add(10)...) // these wait in the shop
	b.Restart()
	a.Restart()
	settle()

	shop.enter("unicorn")
	shop.enter(orders.add(1)...)
	awaitSize(t, b, "ActiveMQ.DLQ", 1)
	settle()
	orders.check(t, "shipped", shop.reported("shipped"))
}
