package command

import "github.com/skshohagmiah/clusterkit/kvstore/api"

// This file says how much free disk space a command needs: see [Needs]. As a disk fills up,
// pushes are rejected first. Workers must then still be able to take the jobs from a queue, because that
// is what frees the space.

// MovesElement reports whether the command takes one element out of a collection, and puts it into
// another. It counts as a set, but adds no data.
func (s *Spec) MovesElement() bool {
	switch s.Name {
	case "lmove", "blmove", "rpoplpush", "brpoplpush", "smove":
		return true
	default:
		return false
	}
}

// movesKey reports whether the command stores a whole value under another key, and deletes the old one.
func (s *Spec) movesKey() bool { return s.Name == "rename" || s.Name == "renamenx" || s.Name == "move" }

// AddDiskSpace adds the disk space that a command needs. large is set if its request is a large one.
func (n *Needs) AddDiskSpace(spec *Spec, large bool) {
	switch spec.Op {
	case api.OpExpire:
		n.Rewrites = true
	case api.OpIncrement, api.OpAppend, OpCall:
		n.Adds = true
	case api.OpSet:
		switch {
		case spec.MovesElement():
			n.Moves = true
		case spec.movesKey() && !large: // the copy of a large collection could fill the rest of the disk
			n.Rewrites = true
		default:
			n.Adds = true
		}
	}
}
