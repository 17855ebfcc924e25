package follower

import (
	"errors"
	"maps"
	"slices"
	"sync"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/db/appdata"
)

// sequenceState is what a replica remembers of the requests so far. It has its own lock, so that it is
// available while the storage hangs. The zero value is ready for use.
type sequenceState struct {
	mu sync.Mutex
	// fence is the highest [Request.Sequence] so far.
	fence appdata.Version
	// pending has the keys whose last write may be missing on another replica.
	pending map[string]bool
	// readVersion is the [Request.ReadVersion] of the last clean request. It is 0 while pending may
	// lack a key, as after a restart.
	readVersion uint64
	// reads has the local reads in progress.
	reads map[*LocalRead]bool
}

// admit rejects an outdated request. Otherwise it makes the keys pending that the request names for
// that, or is about to store: a Store that fails may have stored some of them.
func (s *sequenceState) admit(p *topology.Partition, req Request) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.fence.After(req.Sequence) || p.Epoch > req.Sequence.Epoch {
		return errors.New("a later request or a later primary has overtaken this request")
	}
	s.fence = req.Sequence
	if s.pending == nil {
		s.pending = map[string]bool{}
	}
	if req.Clean {
		clear(s.pending)
		s.readVersion = req.ReadVersion
	}
	if req.Op == OpPending {
		for _, key := range req.Keys {
			s.pending[key] = true
		}
	}
	// A verification may repair millions of keys, which would hold up the next primary.
	if !req.Verification || len(s.pending) < 2*appdata.MaxItems {
		for _, item := range req.Items {
			s.pending[item.Key] = true
		}
	} else {
		s.readVersion = 0
	}
	for read := range s.reads {
		read.overtaken = read.overtaken || s.pending[read.key] || s.readVersion == 0
	}
	return nil
}

func (s *sequenceState) pendingKeys() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.pending))
}

func (s *sequenceState) clearPending() {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.pending)
}
