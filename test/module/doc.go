// Package module tests that another Go module can fetch this one from a git URL, and use it.
package module
