// Package repository has only tests, which concern the repository as a whole. They check which
// packages may import which, and that nodes open sockets in only one way. They also run the commands
// and programs of the README, of the tutorial and of the examples.
package repository
