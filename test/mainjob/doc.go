// Package mainjob checks what Hopwire is for: JMS messages cross a bridge between it and ActiveMQ.
// It is apart from test/interop so that `make test` can run it without compiling that package.
package mainjob
