// Package ageing tests that brokers do not grow with what they have done. `make ageing` runs it.
//
// One broker, a mesh and a replicated group get rounds of half a million messages: the mesh 80
// rounds, and the others 40. In a round, persistent messages first pass through a fault. Then
// non-persistent messages and short-lived clients of OpenWire, MQTT and STOMP follow. jobs_test.go
// has the mixture. Each visit waits for all its messages, so a lost one fails the test.
//
// The last rounds of each half end with a sample of the brokers at rest. judge_test.go compares
// the two halves, and has each allowance with its reason. After the last round, the stores must
// forget every subscriber that has come and gone (records_test.go).
//
// # What would hide a leak
//
// A kill frees a process, a cut frees a link, and a close frees a connection. So one broker of each
// topology is never killed, one link of the mesh is never cut, and two clients never close. Outside
// a group, the time to restart is that of a copy of the store. A group's master must step down for
// a failover; hasFailover says how its core is still older at the end.
//
// A heap of 50 MB is mostly the store's buffers, and a disk is mostly logs. A fifth of either is a
// large leak. So the test also compares the heap outside the known tables, and the content of a
// backup.
//
// When a heap has grown, the test prints the difference of two profiles. -profiles keeps them all.
package ageing
