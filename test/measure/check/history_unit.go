package check

import (
	"fmt"
	"math/rand/v2"
	"sync"

	"github.com/skshohagmiah/clusterkit/test/measure/target"
)

const (
	// crowd is the maximum number of operations in flight on one unit. After
	// unknownPerUnit operations of unknown outcome, a new unit takes its place.
	// Both limit the work of checking, which can double with each such operation.
	crowd          = 8
	unknownPerUnit = 6
)

// keyUnit is a key that clients use, or a group of keys.
type keyUnit struct {
	name                     string
	begun, underWay, unknown int
	// keys are those of a group in several partitions.
	keys []string
	// busy is true once an operation may have had an effect.
	busy bool
}

// units are the units of one workload.
type units struct {
	workload workload
	prefix   string
	perKey   int

	mu    sync.Mutex
	inUse []*keyUnit
	all   []*keyUnit
}

func newUnits(w workload, cfg LoadConfig) *units {
	us := &units{workload: w, prefix: cfg.Prefix, perKey: cfg.PerKey, inUse: make([]*keyUnit, cfg.Keys)}
	for i := range us.inUse {
		us.inUse[i] = us.add()
	}
	return us
}

// add creates a unit. Call it with mu held.
func (us *units) add() *keyUnit {
	u := &keyUnit{name: fmt.Sprintf("%s/%s/%d", us.prefix, us.workload.name, len(us.all))}
	u.keys = spread(u.name, us.workload.partitions)
	us.all = append(us.all, u)
	return u
}

// take returns the unit for a new operation.
func (us *units) take(rng *rand.Rand) *keyUnit {
	us.mu.Lock()
	defer us.mu.Unlock()
	i := rng.IntN(len(us.inUse))
	if u := us.inUse[i]; u.begun == us.perKey || u.unknown >= unknownPerUnit || u.underWay == crowd {
		us.inUse[i] = us.add()
	}
	u := us.inUse[i]
	u.begun++
	u.underWay++
	return u
}

// give records the end of an operation on a unit.
func (us *units) give(u *keyUnit, o target.Outcome) {
	us.mu.Lock()
	defer us.mu.Unlock()
	u.underWay--
	if o == target.Unknown {
		u.unknown++
	}
	if o != target.Failed {
		u.busy = true
	}
}

// used returns all units on which an operation may have had an effect.
func (us *units) used() []*keyUnit {
	us.mu.Lock()
	defer us.mu.Unlock()
	var used []*keyUnit
	for _, u := range us.all {
		if u.busy {
			used = append(used, u)
		}
	}
	return used
}
