// Package dns tests nodes and the Go client on real sockets while DNS fails. It is a package of its
// own because its tests replace the resolver of the whole process.
package dns
