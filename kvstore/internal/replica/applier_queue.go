package replica

import "slices"

// stepMemory is about how much of the queued tables is stored at once. Their memory is free
// only after the step, so writes that are held back wait that long.
const stepMemory = 8 << 20

// applyJob holds either a table of a replica, or a function to run between tables.
type applyJob struct {
	partition uint32
	replica   *Replica
	table     *table
	run       func()
}

// applyQueue has the jobs for one stripe of the storage. The jobs of a partition always keep their
// order. applier.mu guards it.
type applyQueue struct {
	jobs []applyJob
	// awaited is the number of jobs at the start that a request or a migration waits for.
	awaited int
	// ready has one slot, which is filled when there are jobs.
	ready chan struct{}
}

func (q *applyQueue) add(j applyJob) {
	q.jobs = append(q.jobs, j)
	signal(q.ready)
}

// promote moves the jobs of a partition ahead of all that were not promoted.
func (q *applyQueue) promote(partition uint32) {
	var others []applyJob
	for _, j := range q.jobs[q.awaited:] {
		if j.partition != partition {
			others = append(others, j)
			continue
		}
		q.jobs[q.awaited] = j
		q.awaited++
	}
	copy(q.jobs[q.awaited:], others)
}

// take removes the next step from the queue: one function, or some tables to store together.
func (q *applyQueue) take() []applyJob {
	candidates := q.jobs
	if q.awaited > 0 {
		candidates = q.jobs[:q.awaited] // more would only delay them
	}
	n := stepLength(candidates)
	step := slices.Clone(q.jobs[:n])
	clear(q.jobs[:n]) // the array would keep the stored tables in memory
	q.jobs = q.jobs[n:]
	q.awaited = max(q.awaited-n, 0)
	if len(q.jobs) > 0 {
		signal(q.ready)
	}
	return step
}

// stepLength returns how many of the jobs form the first step.
func stepLength(jobs []applyJob) int {
	memory := int64(0)
	for n, j := range jobs {
		if j.run != nil {
			return max(n, 1)
		}
		if memory >= stepMemory {
			return n
		}
		memory += j.table.memory
	}
	return len(jobs)
}
