package virtual

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/test/measure/check"
)

// The findings of a campaign, besides those of package check.
const (
	// Unserved is a key that was not served in time, although no fault prevented that.
	Unserved check.Kind = "unserved"
	// Unhealthy is a cluster that did not return to its full state.
	Unhealthy check.Kind = "unhealthy"
	// Flapping is a role that changed again, although the faults had stayed the same.
	Flapping check.Kind = "flapping"
	// Rebalanced is a plan that changed, or a replica that was discarded, because of a brief fault.
	Rebalanced check.Kind = "rebalanced"
	// BrokenPromise is a feature that did not do what the manual says.
	BrokenPromise check.Kind = "broken promise"
)

// maxFindings limits the findings in a story, because one fault often causes hundreds.
const maxFindings = 8

// story records what happens in a campaign, and what is found. Its methods may be called concurrently.
type story struct {
	seed  uint64
	shape shape
	logs  *logs

	mu       sync.Mutex
	start    time.Time
	lines    []string
	findings int
}

func newStory(seed uint64, s shape) *story { return &story{seed: seed, shape: s, logs: new(logs)} }

// begin starts the clock of the story. It must be called in the bubble.
func (s *story) begin() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.start = time.Now()
}

func (s *story) tell(format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	text := strings.ReplaceAll(fmt.Sprintf(format, args...), "\n", "\n            ")
	s.lines = append(s.lines, fmt.Sprintf("%8.3f s  %s", time.Since(s.start).Seconds(), text))
}

// found records a finding about a key, a node or a feature.
func (s *story) found(kind check.Kind, subject, format string, args ...any) {
	s.add(check.Finding{Kind: kind, Unit: subject, Detail: fmt.Sprintf(format, args...)})
}

func (s *story) add(findings ...check.Finding) {
	for _, f := range findings {
		s.mu.Lock()
		s.findings++
		told := s.findings <= maxFindings
		s.mu.Unlock()
		if told {
			s.tell("FOUND %s", f)
		}
	}
}

func (s *story) failed() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.findings > 0
}

func (s *story) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	text := fmt.Sprintf("seed %d: %s\n%s\n", s.seed, s.shape, strings.Join(s.lines, "\n"))
	if s.findings > maxFindings {
		text += fmt.Sprintf("and %d more findings\n", s.findings-maxFindings)
	}
	return text
}

// report fails the test if anything was found. Otherwise only go test -v shows the story.
func (s *story) report(t *testing.T) {
	t.Helper()
	if !s.failed() && !t.Failed() {
		t.Log(s)
		return
	}
	t.Errorf("%s%s", s, s.howToGoOn())
}

// abort ends the process with the story and the stacks of all goroutines.
func (s *story) abort() {
	debug.SetTraceback("all")
	panic(fmt.Sprintf("a campaign hangs: a goroutine spins, or waits for a mutex whose owner waits for time\n%s%s", s, s.howToGoOn()))
}

// howToGoOn saves the logs of the nodes. It returns where they are, and how to repeat the campaign.
func (s *story) howToGoOn() string {
	file := filepath.Join(os.TempDir(), fmt.Sprintf("campaign-%d.log", s.seed))
	where := "the logs of the nodes are in " + file
	if err := s.logs.save(file); err != nil {
		where = fmt.Sprintf("the logs of the nodes cannot be saved: %v", err)
	}
	flags := fmt.Sprintf("-seed %d -seeds 1 -count 10", s.seed)
	if s.shape.resized {
		flags += fmt.Sprint(" -nodes ", s.shape.nodes)
	}
	return where + "\nrepeat it with: go test ./test/virtual " + flags
}
