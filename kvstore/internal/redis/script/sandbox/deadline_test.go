package sandbox

import (
	"errors"
	"math"
	"testing"
	"time"
)

func TestDeadlineHoldsAfterEachStepOnLongStrings(t *testing.T) {
	m, reached := New(), false
	err := m.Run(Limits{Steps: math.MaxInt, Memory: MaxString, Deadline: time.Now().Add(time.Hour)}, 1, func() {
		m.chargeString(MaxString)
		m.left.Deadline = time.Now()
		m.Step(1)
		reached = true
	})
	if reached || !errors.Is(err, ErrTime) {
		t.Errorf("the run has passed its deadline, and the error is %v", err)
	}
}
