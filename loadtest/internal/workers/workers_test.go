package workers

import "testing"

func TestTallyCountsLostAndRepeatedJobs(t *testing.T) {
	q := new(Queue)
	for range 7 {
		q.jobs = append(q.jobs, &job{answered: make(chan struct{}), ran: make(chan struct{})})
	}
	for _, line := range []string{
		"queued 0", "ran 0", // the job of Start
		"ran 1", "queued 1",
		"queued 2",
		"queued 3", "ran 3", "ran 3",
		"failed 4",
		"failed 5", "ran 5",
	} {
		if err := q.record(line); err != nil {
			t.Fatal(err)
		}
	}
	if got, want := q.Tally(), (Tally{Acknowledged: 3, Failed: 2, Missing: 1, Repeated: 1}); got != want {
		t.Errorf("%+v, want %+v", got, want)
	}
	for _, line := range []string{"ran 7", "ran -1", "ran"} {
		if q.record(line) == nil {
			t.Errorf("%q is accepted", line)
		}
	}
}
