package transfer

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
)

// namedKeys is the number of keys that a report names for each topic, unless it is verbose.
const namedKeys = 20

// keyReport shows the progress of an import or export, and names the keys that need attention. It
// is safe for concurrent use.
type keyReport struct {
	to io.Writer
	// verbose names every key, and does so at once.
	verbose bool

	mu     sync.Mutex
	topics map[string]keyList
	// done of total rows have passed the current step. total is 0 if it is unknown.
	step        string
	done, total int
	shown       time.Time
	// onScreen is the length of the progress line on a terminal, which the next output replaces.
	onScreen int
}

// keyList counts keys, and keeps those that come first in their source.
type keyList struct {
	count int
	first []bulk.Record
}

// begin starts to count the rows of a step.
func (p *keyReport) begin(step string, total int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.step, p.done, p.total = step, 0, total
	p.shown = cmp.Or(p.shown, time.Now())
}

// advance counts a row, and shows the progress once a second.
func (p *keyReport) advance() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.done++; time.Since(p.shown) < time.Second {
		return
	}
	p.shown = time.Now()
	line := fmt.Sprintf("%s: %s", p.step, session.CountOf(p.done, "row"))
	if p.total > 0 {
		line = fmt.Sprintf("%s: %d of %d rows (%d%%)", p.step, p.done, p.total, 100*p.done/p.total)
	}
	if p.erase(); session.IsTerminal(p.to) {
		p.onScreen, _ = fmt.Fprint(p.to, line)
	} else {
		fmt.Fprintln(p.to, line)
	}
}

func (p *keyReport) erase() {
	if p.onScreen > 0 {
		fmt.Fprintf(session.Unprotected(p.to), "\r%*s\r", p.onScreen, "")
		p.onScreen = 0
	}
}

// say prints a line.
func (p *keyReport) say(line string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.erase()
	fmt.Fprintln(p.to, line)
}

// clear removes the progress line from a terminal.
func (p *keyReport) clear() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.erase()
}

// name lists a key under a topic.
func (p *keyReport) name(topic string, r bulk.Record) {
	if p.verbose {
		p.say(fmt.Sprintf("%v: %s", r, topic))
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.topics == nil {
		p.topics = map[string]keyList{}
	}
	list := p.topics[topic]
	i, _ := slices.BinarySearchFunc(list.first, r, func(a, b bulk.Record) int {
		return cmp.Or(cmp.Compare(a.Line, b.Line), cmp.Compare(a.Key, b.Key))
	})
	first := slices.Insert(list.first, i, bulk.Record{Database: r.Database, Key: r.Key, Line: r.Line})
	p.topics[topic] = keyList{list.count + 1, first[:min(len(first), namedKeys)]}
}

// finish prints the lists of keys.
func (p *keyReport) finish() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.erase()
	for _, topic := range slices.Sorted(maps.Keys(p.topics)) {
		list := p.topics[topic]
		fmt.Fprintf(p.to, "%d %s:\n", list.count, topic)
		for _, r := range list.first {
			fmt.Fprintf(p.to, "  %v\n", r)
		}
		if more := list.count - len(list.first); more > 0 {
			fmt.Fprintf(p.to, "  and %d more; --verbose names all\n", more)
		}
	}
}
