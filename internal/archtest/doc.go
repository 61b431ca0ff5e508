// Package archtest checks the rules of the repository that neither the compiler nor a linter can.
// Its test parses every Go file of the module, whatever its build constraints.
//
//   - The core (internal/broker, internal/bridge, internal/domain/network and all packages below
//     them) does no I/O, reads no clock, and has no locks, channels or global random numbers.
//   - A folder of internal imports only those below it in the table of ARCHITECTURE.md.
//   - Goroutines are started through internal/base/rungroup, which names and stops them.
//   - Tests do not sleep, and are skipped only through test/kit/need.
//   - The header of an if statement hides no action.
//   - The product decides nothing by the wording of its own errors.
//   - A package has a package comment, a meaningful name and a depguard rule.
//   - Every direct dependency is listed in DEPENDENCIES.md.
//
// The imports between packages and the length of lines are checked by make lint; see
// .golangci.yml.
package archtest
