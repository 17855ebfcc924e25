package memnet

import (
	"errors"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// Otherwise it would outlive the bubble, because net/http dials without the request's context.
func TestARepeatedDialEndsWithItsHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New()
		n.UseBackoff()
		a := n.Attach("a")
		n.Attach("b")
		n.Cut("a", "b")
		const lifetime = 10 * time.Second
		time.AfterFunc(lifetime, a.Kill)
		began := time.Now()
		_, err := a.DialContext(t.Context(), "tcp", "b:1")
		if took := time.Since(began); !errors.Is(err, syscall.ENETDOWN) || took != lifetime {
			t.Errorf("the dial ends after %v with %v", took, err)
		}
	})
}
