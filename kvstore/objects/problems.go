package objects

import (
	"log/slog"
	"maps"
	"sync"
	"time"
)

const (
	// maxProblems limits the warnings of one source. Their texts can depend on stored data.
	maxProblems = 64
	// logInterval is the shortest time between two lines about one problem.
	logInterval = 5 * time.Second
)

// problems are the warnings about recent events. They are public, so only the log has the details.
type problems struct {
	log *slog.Logger

	mu     sync.Mutex
	byText map[string]problem
}

type problem struct {
	// until is the end of the warning, and quietUntil the earliest time of its next line in the log.
	until, quietUntil time.Time
}

func newProblems(log *slog.Logger) *problems {
	return &problems{log: log, byText: map[string]problem{}}
}

// report logs a problem, and makes it a warning for some time.
func (all *problems) report(text string, lasts time.Duration, details ...any) {
	if all.extend(text, lasts) {
		all.log.Warn(text, details...)
	}
}

// extend makes a problem a warning from now on, and reports whether it is time to log it.
func (all *problems) extend(text string, lasts time.Duration) (logNow bool) {
	all.mu.Lock()
	defer all.mu.Unlock()
	now := time.Now()
	p, known := all.byText[text]
	if !known {
		maps.DeleteFunc(all.byText, func(_ string, p problem) bool { return now.After(p.until) })
		if len(all.byText) == maxProblems {
			return false
		}
	}
	p.until = now.Add(lasts)
	logNow = !now.Before(p.quietUntil)
	if logNow {
		p.quietUntil = now.Add(logInterval)
	}
	all.byText[text] = p
	return logNow
}

func (all *problems) warnings() (texts []string) {
	all.mu.Lock()
	defer all.mu.Unlock()
	for text, p := range all.byText {
		if time.Now().Before(p.until) {
			texts = append(texts, text)
		}
	}
	return texts
}
