// Package jaas implements ActiveMQ's three JAAS authentication plugins and their login modules.
//
// An Authenticator picks a realm of login.config for each login, and runs the realm's modules by
// their control flags. It fails closed: a realm that cannot be built lets nobody in, and a module
// whose file or directory is unavailable fails. The client then gets the same answer as for a wrong
// password, and only the log has the reason. Files that could not be read are tried again at the
// next login.
package jaas
