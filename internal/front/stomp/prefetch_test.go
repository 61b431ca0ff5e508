package stomp_test

import "testing"

func TestAPrefetchOfZeroInAPolicyStillDelivers(t *testing.T) {
	t.Parallel()
	b := start(t, "", `<destinationPolicy><policyMap><defaultEntry><policyEntry queuePrefetch="0"
		queueBrowserPrefetch="0" topicPrefetch="0" durableTopicPrefetch="0"/></defaultEntry>
		</policyMap></destinationPolicy>`)
	sender := connect(t, b, "1.2")
	for to, more := range map[string]string{"/queue/q": "", "/topic/t": "",
		"/topic/d": "|activemq.subscriptionName:d"} {
		c := connect(t, b, "1.2", "client-id:"+to)
		c.do("SUBSCRIBE|id:1|destination:" + to + more + "||@")
		sender.fill(to, "a", "b")
		c.messages("a", "b")
	}
	sender.fill("/queue/browsed", "a", "b")
	sender.send("SUBSCRIBE|id:1|destination:/queue/browsed|browser:true||@")
	sender.messages("a", "b")
}
