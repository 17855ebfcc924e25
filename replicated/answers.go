package replicated

import (
	"bytes"
	"encoding/gob"
	"io"

	"github.com/skshohagmiah/clusterkit/replicated/internal/statediff"
)

// rememberFor is how long the answer of a request with an ID is remembered.
const rememberFor = 10 * 60 * 1000 // milliseconds

// answers holds the answers of recent requests with an ID, so that a repeated request
// is not executed again. It is a part of the replicated state: it depends only on the
// commands, and every snapshot contains it.
type answers struct {
	byRequest map[request]answer
	// order lists the requests in the order of their commands.
	order []remembered
}

type request struct{ Key, ID string }

type remembered struct {
	Request request
	// Until is when the answer is forgotten, on the clock of the commands.
	Until uint64
}

// answer is the result of a command. Refusal is the text of the error, if Refused.
type answer struct {
	Data    []byte
	Refused bool
	Refusal string
}

// clone returns a copy, because the state, the caller of Update and the answers that are
// remembered may each change their own.
func (a answer) clone() answer {
	a.Data = bytes.Clone(a.Data)
	return a
}

func (a *answers) get(r request) (answer, bool) {
	known, ok := a.byRequest[r]
	return known, ok
}

func (a *answers) add(r request, result answer, clock uint64) {
	if a.byRequest == nil {
		a.byRequest = map[request]answer{}
	}
	a.byRequest[r] = result
	a.order = append(a.order, remembered{r, clock + rememberFor})
}

// expire forgets the answers that are too old at the time of a command.
func (a *answers) expire(clock uint64) {
	n := 0
	for ; n < len(a.order) && a.order[n].Until <= clock; n++ {
		delete(a.byRequest, a.order[n].Request)
	}
	a.order = a.order[n:]
}

// answersFile is the part of a snapshot that the application does not write.
type answersFile struct {
	Order   []remembered
	Answers []answer // in the same order
	// Layout is zero in the files of release 1001d72, which ignores it.
	Layout statediff.Layout
}

func (a *answers) write(w io.Writer, layout statediff.Layout) error {
	f := answersFile{Order: a.order, Layout: layout}
	for _, r := range a.order {
		f.Answers = append(f.Answers, a.byRequest[r.Request])
	}
	return gob.NewEncoder(w).Encode(f)
}

func readAnswers(r io.Reader) (a answers, layout statediff.Layout, err error) {
	var f answersFile
	if err := gob.NewDecoder(r).Decode(&f); err != nil {
		return a, layout, err
	}
	for i, known := range f.Order {
		if i < len(f.Answers) {
			a.add(known.Request, f.Answers[i], known.Until-rememberFor)
		}
	}
	return a, f.Layout, nil
}
