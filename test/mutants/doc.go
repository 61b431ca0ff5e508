// Package mutants plants faults in the broker's source, one line each, and sees that the
// simulation finds every one among its ordinary seeds. "make mutants" runs it, and writes the table
// of docs/reference/planted-faults.md.
//
// No file is changed. The test builds itself once more with an overlay in which each line of
// faults.txt has both forms, and a variable of the environment says which fault is on.
package mutants
