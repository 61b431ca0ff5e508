// Package selector reads JMS message selectors and evaluates them over messages.
//
// A text is split into tokens, parsed by precedence climbing into a tree and evaluated with
// three-valued logic: a message matches when the result is True, not when it is Unknown. The
// grammar is that of ActiveMQ Classic, quirks included, because the same text must pick the same
// messages on both brokers:
//
//   - precedence from low to high: OR; AND; = <> IS NULL; < <= > >= LIKE BETWEEN IN; + -; * / %;
//     unary + - NOT; so NOT binds tighter than a comparison and "NOT i = 6" is "(NOT i) = 6";
//   - values of different kinds never compare as equal, numbers of different widths do;
//   - / and % work on float64; integer arithmetic wraps around as Java's does;
//   - IN takes string literals only, and a value that is not a string makes it Unknown;
//   - the prefix "convert_string_expressions:" makes comparisons of numbers with strings convert;
//   - functions REGEX, INLIST, MAKELIST, SPLIT and REPLACE extend JMS; their patterns are RE2, so
//     back-references and look-around are refused by Parse. Their results, those of +,
//     and patterns taken from a message are limited in size;
//   - XPATH 'x' tests the XML in a Body, within the limits of package xpath; XQUERY 'x' is False.
//
// Header identifiers such as JMSPriority are ordinary names, which the implementation of Fields
// supplies; see message.View.
package selector
