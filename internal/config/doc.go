// Package config reads ActiveMQ's activemq.xml into a typed Config.
//
// Package startscript first supplies the Java options of ActiveMQ's start script (java.go).
// A file then goes through three steps:
//
//  1. Package spring parses the XML, reads imports and property files, and resolves placeholders
//     and expressions.
//  2. The builder (build.go, value.go, javabean.go, toplevel.go) checks each element against
//     package schema, the table of all elements, attributes and URI options. It follows references,
//     and reports settings that are unknown, invalid or not supported.
//  3. The binders (bind_*.go) turn the checked beans into Config.
//
// Every step continues after a mistake, so that one run finds them all. A mistake that would keep
// ActiveMQ from starting, or a store that Hopwire does not have, is a Problem. Any other setting
// that does not work as written is a Notice. Package finding defines both.
package config
