// Package docs tests the manual: every link between its pages leads to a file and heading that
// exist.
package docs
