package txn

import (
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
)

// CommitsAny reports whether the entry of the step would commit a request for which f is true. Only a
// [Decide] commits requests: those of all members of its group.
func (s *Step) CommitsAny(f func(*command.Plan) bool) bool {
	if s.group == nil {
		return false
	}
	return slices.ContainsFunc(s.group.Members, func(m *Member) bool { return slices.ContainsFunc(m.Plans, f) })
}
