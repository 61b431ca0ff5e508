// Package hostile tests a broker's guarantees under bad conditions: garbage on its port, false
// frame lengths, clients that vanish or never read, too few file descriptors, too little memory,
// kill -9, a full disk, and peers that stall in a handshake. Most tests run the real binary, which
// is built once per run. Those that count goroutines embed a broker. Everything runs on loopback.
//
// Tests that limit how long something may take call need.Idle.
//
// Run the tests with -v to see their measurements. One test fills a queue with BACKLOG messages of
// 1 KiB, and is skipped unless that variable is set, as by `make bench TABLE=backlog`.
package hostile
