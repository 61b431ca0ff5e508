// Package spring reads the part of activemq.xml that belongs to the Spring framework: the XML
// itself, imports, named beans, property files, ${placeholders}, #{expressions} and Jasypt's
// ENC(...). It knows nothing about brokers.
//
// ReadXML parses a text into a tree. Open turns the tree into a Document, and reads its imports and
// property files. The caller then walks Document.Beans, and calls Resolve for each value that it
// uses and Named for each reference. Findings go to the finding.Log that Open was given, and
// reading continues after each of them.
package spring
