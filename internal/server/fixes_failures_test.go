package server

import (
	"strings"

	"hopwire/internal/domain/message"
)

// inTheFronts stages its causes together, because each has to go on for 10 s.
var inTheFronts = elsewhere{"internal/server/attention_failures_test.go",
	"TestWhatTheFrontsRefuseAgainAndAgainIsOneWarningEach"}

var failureFixes = []fixCase{
	{message.CommandRefused, "correct the client", inTheFronts},
	{message.Disconnected, "correct the client", inTheFronts},
	{message.WrongTime, "in milliseconds since 1970", elsewhere{
		"internal/broker/inspect_failures_test.go", "TestAnExpirationInSecondsNamesItsProducer"}},
	{message.IDReused, "hopwire retry", elsewhere{
		"internal/broker/duplicate_bodies_test.go", "TestAReusedIDIsADeadLetterThatCanBeRetried"}},
	{message.NoAnswer, "repair the link", elsewhere{
		"internal/broker/network/channels/wait_test.go", "TestASilentLinkIsAwaitedOnceUntilItIsHeard"}},
	{message.HandshakeFailed, "check the port", inTheFronts},
	{message.AddressDenied, "change the allowList or denyList", inTheFronts},
	{message.TempGone, "stay connected", inTheFronts},
	{message.PasswordChanged, "restore the old password", elsewhere{
		"internal/server/attention_passwords_test.go",
		"TestAConnectionIsNamedWhileItsPasswordIsNoLongerValid"}},
	{message.RuleMissing, "the same destinationInterceptors", elsewhere{
		"internal/server/differences_test.go", "TestAMissingVirtualTopicIsTheCauseUntilItIsAdded"}},
	{message.AnswersDiffer, "the same --clients", elsewhere{"internal/server/answers_test.go",
		"TestDifferentAnswersAreAWarningUntilTheyAgree"}},
	{message.ClientsUnknown, "--clients=own-broker", elsewhere{"internal/server/answers_test.go",
		"TestAClientIDOnTwoBrokersNamesBothAnswersUntilOneIsGiven"}},
	{message.Returned, "make it acknowledge", played{"",
		"broker a; send a Q n=2" +
			strings.Repeat("; sub a Q as X ack=manual prefetch=1; run 6s; kill X; run 1s", 3),
		"sub a Q as C prefetch=1; run 1s", 2}},
}
