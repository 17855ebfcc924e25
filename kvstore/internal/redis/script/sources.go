package script

import (
	"bytes"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/script/sandbox"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
)

// sourceBytes limits the scripts of SCRIPT LOAD, and also those of EVAL.
const sourceBytes = 8 << 20

// Source is a script as the node of its client knows it.
type Source struct {
	// Text must not be changed.
	Text []byte
	// MayPublish is false if the text shows that the script never publishes.
	MayPublish bool
	// MayWrite is false if the text shows that the script only reads.
	MayWrite bool
}

func newSource(text []byte) Source {
	tokens := tokensOf(text)
	return Source{Text: bytes.Clone(text), MayPublish: mayCall(tokens, publishes), MayWrite: mayCall(tokens, writes)}
}

// Sources has the scripts that the clients of one node have sent, by their digests. Requests carry
// the source, so a primary need not know it. It is safe for concurrent use.
type Sources struct {
	compiler compiler
	// Clients that put values into their scripts would otherwise displace the loaded ones.
	loaded, evaluated cache[Source]
}

// NewSources returns an empty set.
func NewSources() *Sources {
	return &Sources{
		compiler:  newCompiler(),
		loaded:    cache[Source]{limit: sourceBytes},
		evaluated: cache[Source]{limit: sourceBytes},
	}
}

// Load adds a script if it compiles, and returns its digest.
func (s *Sources) Load(t *task.Task, deadline time.Time, source []byte) (digest string, err error) {
	digest = digestOf(source)
	if _, known := s.loaded.get([]byte(digest)); known {
		return digest, nil
	}
	if _, err := s.compiler.compile(t, deadline, source); err != nil {
		return digest, err
	}
	s.loaded.add(digest, newSource(source), len(source))
	return digest, nil
}

// Remember adds a script that a client is about to run, and returns it.
func (s *Sources) Remember(text []byte) Source {
	if len(text) > sandbox.MaxSource { // the compiler refuses it
		return Source{Text: text, MayWrite: true}
	}
	digest := digestOf(text)
	source, known := s.Find([]byte(digest))
	if !known {
		source = newSource(text)
		s.evaluated.add(digest, source, len(text))
	}
	return source
}

// Find returns the script with a digest in any case.
func (s *Sources) Find(digest []byte) (source Source, ok bool) {
	if bytes.ContainsAny(digest, "ABCDEF") {
		digest = bytes.ToLower(digest)
	}
	if source, ok := s.loaded.get(digest); ok {
		return source, true
	}
	return s.evaluated.get(digest)
}

// Flush removes all scripts.
func (s *Sources) Flush() {
	s.loaded.clear()
	s.evaluated.clear()
}
