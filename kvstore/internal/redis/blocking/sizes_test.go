package blocking

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestCallersShareOnlyAReadThatBeginsAfterThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reads := sizeReads{running: map[string]*sizeRead{}, next: map[string]*sizeRead{}}
		count := 0
		read := func() ([]size, error) { //nolint:unparam // the caller demands this signature
			count++
			<-time.After(time.Second)
			return []size{{elements: count}}, nil
		}
		var callers sync.WaitGroup
		for i := range 100 {
			callers.Go(func() {
				want := min(i+1, 2)
				if got, _ := reads.do("jobs", read); got[0].elements != want {
					t.Errorf("caller %d got the result of read %d, want %d", i, got[0].elements, want)
				}
			})
			synctest.Wait()
		}
		callers.Wait()
		if len(reads.running)+len(reads.next) != 0 {
			t.Errorf("reads remain: %v and %v", reads.running, reads.next)
		}
	})
}
