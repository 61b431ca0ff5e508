// Package platform hides the differences between Unix and Windows that several packages share: the
// numbers of system errors, private files and directories, and the check for a live process.
//
// On Windows, package syscall defines names such as ECONNRESET with numbers that no call returns.
// Code that runs there must compare errors with the values of this package.
package platform
