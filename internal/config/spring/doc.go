// Package spring reads the part of activemq.xml that belongs to the Spring framework: the XML
// itself,
// imports, named beans, property files, ${placeholders}, #{expressions} and Jasypt's ENC(...). It
// knows nothing about brokers.
//
// ReadXML makes a tree of a text. Open makes a Document of the tree: it reads imports and property
// files. The caller then walks Document.Beans, and calls Resolve for each value that it uses and
// Named for each reference. Findings go to the finding.Log that Open was given, and reading goes on
// after each of them.
package spring
