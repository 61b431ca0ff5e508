// Package mutants plants faults in the broker's source, one line each, and sees that the tests find
// every one. The simulation must find a fault among its ordinary seeds, unless the fault names
// another test. "make mutants" runs it, and writes planted-faults.md.
//
// No file is changed. The test builds itself and the named tests with an overlay in which each line
// of faults.txt has both forms, and a variable of the environment says which fault is on.
package mutants
