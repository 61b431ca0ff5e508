package disk

// assertions, if not empty, enables checks that cost a read per write. The Makefile and package
// test/interop/broker set it by this name with the linker's -X flag. A build tag would make them
// compile the store and all its importers a second time.
var assertions string
