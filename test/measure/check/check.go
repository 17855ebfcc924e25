package check

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/skshohagmiah/clusterkit/test/measure/model"
	"github.com/skshohagmiah/clusterkit/test/measure/target"
)

// Options configure the check of a history.
type Options struct {
	// Timeout is the time limit for checking each unit. The default is one minute.
	Timeout time.Duration
	// Dir receives the history of each unit that fails, as JSON lines and as a
	// drawing in HTML. It is created when needed. If Dir is "", nothing is saved.
	Dir string
}

const defaultTimeout = time.Minute

// History checks a history of operations. A unit that cannot be decided within
// the timeout is a finding too.
func History(ops []Operation, o Options) (*Verdict, error) {
	if o.Timeout == 0 {
		o.Timeout = defaultTimeout
	}
	begun := time.Now()
	units, err := split(ops)
	if err != nil {
		return nil, err
	}
	v := &Verdict{Units: len(units), Counts: map[Kind]int{}}
	for i := range ops {
		switch ops[i].Outcome {
		case target.OK:
			v.OK++
			if op := ops[i].Op; (op.Kind == target.Transaction || op.Kind == target.Update) && !op.IsRead() {
				v.Commits++
			}
		case target.Failed:
			v.Failed++
		default:
			v.Unknown++
		}
	}
	var checks errgroup.Group
	checks.SetLimit(runtime.GOMAXPROCS(0))
	for i, u := range units {
		checks.Go(func() error { return u.check(o, i) })
	}
	if err := checks.Wait(); err != nil {
		return nil, err
	}
	for _, u := range units {
		v.Add(u.found...)
		v.Audits += len(u.audits())
	}
	v.Took = time.Since(begun)
	return v, nil
}

// check records the findings of a unit. It saves the history of a unit that has any.
func (u *unit) check(o Options, number int) error {
	switch err := model.Check(u.modelled, o.Timeout); {
	case errors.Is(err, model.ErrUndecided):
		u.nameAnomalies()
		u.report(Undecided, "the check of its %d operations did not finish within %v", len(u.recorded), o.Timeout)
	case err != nil:
		u.nameAnomalies()
		u.report(NotLinearizable, "no order of its %d operations explains them", len(u.recorded))
	}
	u.checkVersions()
	u.checkTotals()
	if len(u.found) == 0 || o.Dir == "" {
		return nil
	}
	file, err := u.save(o, number)
	for i := range u.found {
		u.found[i].File = file
	}
	return err
}

// checkVersions checks that the store never returned one version with two values.
func (u *unit) checkVersions() {
	versions := model.Versions{}
	for _, key := range u.keys() {
		for _, a := range u.accesses[key] {
			var err error
			if a.did(model.Set) {
				err = versions.Add(key, a.version, a.Data)
			} else if a.did(model.Get) && a.Shown.Found {
				err = versions.Add(key, a.version, a.Shown.Data)
			}
			if err != nil {
				u.report(Corrupt, "%v", err)
			}
		}
	}
}

// save writes the history of a unit, and a drawing of the part that can be
// explained. It returns the path of both files without the extension.
func (u *unit) save(o Options, number int) (string, error) {
	if err := os.MkdirAll(o.Dir, 0o755); err != nil {
		return "", err
	}
	name := strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '-' {
			return r
		}
		return '_'
	}, u.name)
	path := filepath.Join(o.Dir, fmt.Sprintf("%d-%s", number, name[:min(len(name), maxName)]))
	if err := WriteHistoryFile(path+".jsonl", u.recorded); err != nil {
		return "", err
	}
	return path, model.Draw(path+".html", u.modelled, o.Timeout)
}

const maxName = 80
