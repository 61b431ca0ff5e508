// Package archtest checks the rules of the repository that the compiler does not know: the imports
// between packages, the purity of the core, and the size of functions and packages.
package archtest
