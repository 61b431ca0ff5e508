package stomp_test

import "testing"

func TestAnEmptyHeaderCanBeSelectedAndArrives(t *testing.T) {
	p := connect(t, start(t, "", ""), "1.2")
	p.do("SEND|destination:/queue/q||null@")
	p.do("SEND|destination:/queue/q|correlation-id:|type:||empty@")
	p.send("SUBSCRIBE|id:1|destination:/queue/q|selector:JMSCorrelationID = '' AND JMSType = ''||@")
	p.expect("MESSAGE", "|correlation-id:|", "|type:|", "||empty$")
	p.send("SUBSCRIBE|id:2|destination:/queue/q|selector:JMSCorrelationID IS NULL||@")
	p.messages("null")
}
