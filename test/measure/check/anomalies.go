package check

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/test/measure/model"
)

// The model only says that no order explains a history. This file names the anomaly, such as a lost
// write or a stale read. It runs only after the model has failed, so it need not be fast or complete.

// nameAnomalies reports the reads that are wrong in any order of the operations.
func (u *unit) nameAnomalies() {
	for _, key := range u.keys() {
		switch all := u.accesses[key]; {
		case only(all, model.Get, model.Set, model.Delete):
			u.inspectRegister(all)
		case only(all, model.Get, model.Increment):
			u.inspectCounter(all)
		case only(all, model.Get, model.Append):
			u.inspectList(all)
		}
	}
	u.inspectBatches()
}

// only reports whether all accesses have one of the actions.
func only(all []access, actions ...model.Action) bool {
	return !slices.ContainsFunc(all, func(a access) bool { return !slices.Contains(actions, a.Action) })
}

// reads returns the accesses that have returned the value of the key.
func reads(all []access) []access {
	return slices.DeleteFunc(slices.Clone(all), func(a access) bool { return !a.did(model.Get) })
}

// missing returns the kind of finding for a response that misses an acknowledged write. After the
// load has ended, such a write is lost.
func (a access) missing() Kind {
	if a.Final {
		return Lost
	}
	return Stale
}

// writerOf returns the write of some data that a read shows. It reports data that no read may show.
// It returns false then, and also if several writes have the same data.
func (u *unit) writerOf(data string, read access, all []access) (access, bool) {
	var writes []access
	for _, a := range all {
		if a.Data == data && (a.Action == model.Set || a.Action == model.Append) && a.outcome != model.Refused {
			writes = append(writes, a)
		}
	}
	switch {
	case len(writes) == 0 || writes[0].Call > read.Return:
		u.report(Corrupt, "the read at %v shows %q, which no client had written", read.Call, data)
	case len(writes) > 1:
	case writes[0].outcome == model.NotExecuted:
		u.report(Phantom, "the read at %v shows %q, whose write at %v was reported as not executed: %s", read.Call, data, writes[0].Call, writes[0].Err)
	default:
		return writes[0], true
	}
	return access{}, false
}

// inspectRegister inspects a key that clients set and delete. A read must not show a value that was
// certainly overwritten before the read began.
func (u *unit) inspectRegister(all []access) {
	for _, read := range reads(all) {
		// written is the latest time at which the key can have got the value that the read shows.
		written := lastDelete(all, read.Return)
		if read.Shown.Found {
			write, ok := u.writerOf(read.Shown.Data, read, all)
			if !ok {
				continue
			}
			written = write.Return
		}
		i := slices.IndexFunc(all, func(a access) bool {
			return (a.did(model.Set) || a.did(model.Delete)) && a.Call > written && a.Return < read.Call
		})
		if i >= 0 {
			u.report(read.missing(), "the read at %v shows %v, but a later %s %q was acknowledged at %v", read.Call, read.Shown, all[i].Action, all[i].Data, all[i].Return)
		}
	}
}

// lastDelete returns the latest return of the deletes that were called by a time, or -1.
func lastDelete(all []access, by time.Duration) time.Duration {
	last := time.Duration(-1)
	for _, a := range all {
		if a.mayHaveDone(model.Delete) && a.Call <= by {
			last = max(last, a.Return)
		}
	}
	return last
}

// inspectList inspects a key to which clients append elements that end with a comma. A read must show
// each acknowledged element once, and all reads must agree on the order.
func (u *unit) inspectList(all []access) {
	appended := map[string]bool{}
	for _, a := range all {
		if a.Action != model.Append {
			continue
		}
		if appended[a.Data] || strings.Index(a.Data, ",") != len(a.Data)-1 {
			return // the elements in a read cannot be distinguished
		}
		appended[a.Data] = true
	}
	byLength := reads(all)
	slices.SortStableFunc(byLength, func(a, b access) int { return cmp.Compare(len(a.Shown.Data), len(b.Shown.Data)) })
	for i, read := range byLength {
		u.inspectElements(read, all)
		if i > 0 && !strings.HasPrefix(read.Shown.Data, byLength[i-1].Shown.Data) {
			u.report(Lost, "the reads at %v and %v disagree about the start of the list", byLength[i-1].Call, read.Call)
		}
	}
}

func (u *unit) inspectElements(read access, all []access) {
	shown := map[string]bool{}
	for element := range strings.SplitAfterSeq(read.Shown.Data, ",") {
		if element == "" {
			continue
		}
		if _, ok := u.writerOf(element, read, all); ok && shown[element] {
			u.report(Duplicated, "the read at %v shows %q twice", read.Call, element)
		}
		shown[element] = true
	}
	for _, a := range all {
		if a.did(model.Append) && a.Return < read.Call && !shown[a.Data] {
			u.report(read.missing(), "the read at %v lacks %q, acknowledged at %v", read.Call, a.Data, a.Return)
		}
	}
}

// inspectCounter inspects a key that clients only increment. A response must show at least the
// increments that were acknowledged before its request began, and at most those that had begun.
func (u *unit) inspectCounter(all []access) {
	if slices.ContainsFunc(all, func(a access) bool { return a.mayHaveDone(model.Increment) && a.Delta <= 0 }) {
		return // the counter may return to an earlier value
	}
	incrementedTo := map[int64]access{}
	for _, a := range all {
		if a.outcome != model.Succeeded {
			continue
		}
		n, err := strconv.ParseInt(a.Shown.Data, 10, 64)
		if err != nil && a.Shown.Found {
			u.report(Corrupt, "the read at %v shows %v, which is no number", a.Call, a.Shown)
			continue
		}
		if a.Action == model.Increment {
			if other, ok := incrementedTo[n]; ok {
				u.report(Lost, "the increments at %v and %v both returned %d", other.Call, a.Call, n)
			}
			incrementedTo[n] = a
		}
		switch least, most := counterBounds(a, all); {
		case n < least:
			u.report(a.missing(), "the %s at %v shows %d, but %d were acknowledged", a.Action, a.Call, n, least)
		case n > most:
			u.report(Duplicated, "the %s at %v shows %d, but no more than %d were begun", a.Action, a.Call, n, most)
		}
	}
}

// counterBounds returns the range of the numbers that the response to a request may show.
func counterBounds(request access, all []access) (least, most int64) {
	least = request.Delta
	for _, a := range all {
		if a.did(model.Increment) && a.Return < request.Call {
			least += a.Delta
		}
		if a.mayHaveDone(model.Increment) && a.Call <= request.Return {
			most += a.Delta
		}
	}
	return least, most
}

// inspectBatches reports scans that return a key twice, or a key that no client writes. If all keys
// of the unit are always written alike, it also reports reads that show only a part of such a batch.
func (u *unit) inspectBatches() {
	for _, o := range u.recorded {
		if n := len(surplus(&o)); n > 0 {
			u.report(Corrupt, "the scan at %v shows %d values of unknown or repeated keys", o.Call, n)
		}
	}
	if slices.ContainsFunc(u.modelled, u.separatesKeys) {
		return
	}
	for _, read := range u.fullReads() {
		first := read.Steps[0]
		if i := slices.IndexFunc(read.Steps, func(s model.Step) bool { return s.Shown != first.Shown }); i >= 0 {
			other := read.Steps[i]
			u.report(Torn, "the read at %v shows %v of %s and %v of %s", read.Call, first.Shown, first.Key, other.Shown, other.Key)
		}
	}
}

// separatesKeys reports whether an operation can give the keys of the unit different values.
func (u *unit) separatesKeys(o model.Operation) bool {
	if !slices.ContainsFunc(o.Steps, func(s model.Step) bool { return s.Action != model.Get }) {
		return false
	}
	first := o.Steps[0]
	overwrites := first.Action == model.Set || first.Action == model.Delete
	differs := func(s model.Step) bool { return s.Action != first.Action || s.Data != first.Data }
	return !overwrites || len(o.Steps) != len(u.accesses) || slices.ContainsFunc(o.Steps, differs)
}
