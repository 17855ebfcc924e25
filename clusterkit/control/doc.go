// Package control implements the library: it connects Raft, the map, the leases and the hooks of one
// node in a [Plane]. It has no API promise. Applications import the root package of the module, whose
// ClusterKit passes each call on to a Plane, and documents its contract.
//
// The engine and the store also need methods that applications do not, such as [Plane.ProposeInSync].
// They get the Plane of a ClusterKit with [Of].
//
// Begin with build.go, which connects the parts, and with start.go. ../DESIGN.md explains the design.
package control
