package workload

import (
	"cmp"
	"math"
	"slices"

	"github.com/skshohagmiah/clusterkit/test/measure/check"
)

// missingJob is a job that entered its queue, and that neither a consumer nor the last read has seen.
type missingJob struct {
	*job
	key string
	// goneBy is when a later job of its sequence had left. Only an earlier call can have taken it.
	goneBy tick
}

// judge adds the figures and the findings of the queue to a result. The ledger must have the last read.
func (l *jobLedger) judge(r *JobResult) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var missing []missingJob
	for _, s := range l.sequences {
		for _, j := range s.jobs {
			if j.push.outcome == executed {
				r.Acknowledged++
			}
			if j.push.outcome == notExecuted && j.taken.happened() {
				l.found(check.Phantom, "%s appears, although its push was reported as not executed", j)
			}
		}
		l.checkOrder(s, func(j *job) departure { return j.taken })
		l.checkOrder(s, func(j *job) departure { return j.moved })
		missing = append(missing, s.missing()...)
	}
	for _, pop := range l.emptyPops {
		if j := l.overlookedBy(pop); j != nil {
			l.found(Overlooked, "a blocking pop answered nil, although %s was queued before it began and after it ended", j)
		}
	}
	slices.SortStableFunc(missing, func(a, b missingJob) int { return cmp.Compare(a.goneBy, b.goneBy) })
	for _, m := range missing {
		if l.excuse(m) {
			r.Excused++
		} else {
			l.found(check.Lost, "%s is gone, and no call with an unknown outcome can have taken it", m.job)
		}
	}
	r.Taken += l.taken
	r.Queued += l.queued
	r.Deleted += l.deleted
	r.Findings = append(r.Findings, l.findings...)
}

// overlookedBy returns a job that was certainly queued during all of a pop, or nil.
func (l *jobLedger) overlookedBy(pop emptyPop) *job {
	for _, s := range l.sequences {
		for _, j := range s.jobs {
			left := j.taken
			if pop.moves {
				left = j.moved
			}
			wasQueued := j.push.outcome == executed && j.push.ended < pop.began
			if wasQueued && left.happened() && left.began > pop.ended {
				return j
			}
		}
	}
	return nil
}

// checkOrder reports the jobs that left before an earlier one. A push with an unknown outcome
// may be executed late, so its jobs have no place in the order.
func (l *jobLedger) checkOrder(s *sequence, departureOf func(*job) departure) {
	// latest is the earlier job whose call began last.
	var latest *job
	for _, j := range s.jobs {
		d := departureOf(j)
		if j.push.outcome != executed || !d.happened() {
			continue
		}
		if latest != nil && d.before(departureOf(latest)) {
			l.found(Reordered, "%s left before %s", j, latest)
		}
		if latest == nil || d.began >= departureOf(latest).began {
			latest = j
		}
	}
}

// missing returns the missing jobs of a sequence. A push is atomic, so one with an unknown outcome
// owes all its jobs once one has appeared.
func (s *sequence) missing() []missingJob {
	const never = tick(math.MaxInt64)
	var missing []missingJob
	goneBy := never
	for _, j := range slices.Backward(s.jobs) {
		acknowledged := j.push.outcome == executed
		switch {
		case j.taken.happened() && acknowledged:
			goneBy = min(goneBy, j.taken.ended)
		case j.taken.happened():
		case acknowledged:
			missing = append(missing, missingJob{j, s.key, goneBy})
		case j.push.seen:
			missing = append(missing, missingJob{j, s.key, never})
		}
	}
	return missing
}

// excuse charges a missing job to a call with an unknown outcome, if one can have taken it.
//
// The jobs come in the order of goneBy, so a call that is early enough for this job is also early
// enough for the rest. Calls on one key are charged first, because the others fit more jobs.
func (l *jobLedger) excuse(m missingJob) bool {
	for _, key := range []string{m.key, ""} {
		for i := range l.doubts {
			if t := &l.doubts[i]; t.key == key && t.limit > 0 && t.began < m.goneBy {
				t.limit--
				return true
			}
		}
	}
	return false
}
