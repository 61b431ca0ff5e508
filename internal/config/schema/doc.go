// Package schema lists every element, attribute, property and URI option of activemq.xml that
// Hopwire knows, with its type, default and support status. Package config checks files against
// these tables. The configuration reference is generated from them too, so it cannot disagree with
// the reader.
//
// To add a setting, add a row here and, if it is supported, a line to a binder in package config.
package schema
