package nemesis

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// Window describes one strike: when it happened and what it affected.
type Window struct {
	// Fault is the text of the strike, in the format of [Parse].
	Fault string `json:"fault"`
	// Names has the names of the faults, without variants.
	Names []string `json:"names"`
	Round int      `json:"round"`
	// Nodes has the nodes that were hit.
	Nodes  []string `json:"nodes,omitempty"`
	Detail string   `json:"detail,omitempty"`
	// Began is when the strike began, and Healed is when all its faults had been
	// ended. Recovered is when all copies were in sync again.
	Began     time.Time `json:"began"`
	Healed    time.Time `json:"healed"`
	Recovered time.Time `json:"recovered"`
	// Down is true if no store could serve all writes between Began and Healed,
	// because too few nodes were left or a disk had no room.
	Down bool `json:"down,omitempty"`
	// NotRun explains why the fault was not run, or not completely. The window
	// then proves nothing.
	NotRun string `json:"not_run,omitempty"`
	// Failure explains why the fault could not be started or ended, or why the
	// cluster did not recover.
	Failure string `json:"failure,omitempty"`
}

// Options configure [Run].
type Options struct {
	Driver Cluster
	Plan   Plan
	// Rounds is the minimum number of times that each strike happens. Duration is
	// the minimum time in which strikes are started. Strikes with times happen
	// once.
	Rounds   int
	Duration time.Duration
	// AtMost is the maximum time in which strikes are started, even if some have
	// not happened yet. 0 means no limit.
	AtMost time.Duration
	// RecoverWithin is the time limit for each phase of a fault. The first phase
	// starts the fault, including moves of data. The second one ends it. In the
	// third one, all copies must get in sync again. If a phase takes longer, the
	// run fails with a diagnosis.
	RecoverWithin time.Duration
	// Told, if not nil, is called for each window when it begins and when it ends.
	Told func(Window)
	// BeforeStrike, if not nil, changes the cluster before each strike. All copies are in sync before
	// the call, and again before the strike. An error ends the run.
	BeforeStrike func(context.Context) error
}

// diagnoseWithin is the time limit for a diagnosis.
const diagnoseWithin = 15 * time.Second

// ErrNotRecovered is returned when a fault could not be ended, or when the
// cluster did not recover in time. No further faults are possible then.
var ErrNotRecovered = errors.New("the cluster did not recover")

// Run executes a plan and returns the windows of all strikes, even if it fails.
// When ctx ends, it ends the active faults and returns no error.
func Run(ctx context.Context, o Options) ([]Window, error) {
	if err := o.Plan.Validate(); err != nil {
		return nil, err
	}
	r := &runner{Options: o, start: time.Now(), lacked: map[string]bool{}}
	for step := range o.Plan.Steps() {
		elapsed := time.Since(r.start)
		over := o.AtMost > 0 && elapsed >= o.AtMost
		if ctx.Err() != nil || !step.Timed && step.Round > max(1, o.Rounds) && (over || elapsed >= o.Duration) {
			break
		}
		if over {
			r.omit(step, fmt.Sprintf("no time was left after %v", o.AtMost))
			continue
		}
		if err := r.strike(ctx, step); err != nil {
			return r.windows, err
		}
	}
	return r.windows, nil
}

type runner struct {
	Options
	start   time.Time
	windows []Window
	// lacked has the faults that were already reported as not run.
	lacked map[string]bool
}

func (r *runner) tell(w Window) {
	if r.Told != nil {
		r.Told(w)
	}
}

// lacks returns why a step cannot be run, "" if it can.
func (r *runner) lacks(step Step) string {
	for _, spec := range step.Faults {
		f, _ := faultOf(spec.Name)
		m := f.means(spec.Variant)
		if why := r.Driver.Lacks(m); why != "" {
			return fmt.Sprintf("no %s: %s", m, why)
		}
	}
	return ""
}

// newWindow returns the window of a step that begins now.
func newWindow(step Step) Window {
	w := Window{Fault: step.String(), Round: step.Round, Began: time.Now()}
	for _, spec := range step.Faults {
		w.Names = append(w.Names, spec.Name)
	}
	return w
}

// omit records why a fault is not run, once for each fault.
func (r *runner) omit(step Step, why string) {
	w := newWindow(step)
	if r.lacked[w.Fault] {
		return
	}
	r.lacked[w.Fault] = true
	w.NotRun, w.Healed, w.Recovered = why, w.Began, w.Began
	r.windows = append(r.windows, w)
	r.tell(w)
}

func (r *runner) strike(ctx context.Context, step Step) error {
	if why := r.lacks(step); why != "" {
		r.omit(step, why)
		return nil
	}
	w := newWindow(step)
	calm := step.Calm
	if step.Timed {
		calm = step.At - time.Since(r.start)
	}
	if sleep.For(ctx, calm) != nil {
		return nil //nolint:nilerr // the end of the run is no failure
	}
	scenes, err := r.prepare(ctx, step, &w)
	if ctx.Err() != nil {
		return nil //nolint:nilerr // the end of the run is no failure
	}
	if err != nil {
		return err
	}
	r.act(ctx, step, &w, scenes)
	r.windows = append(r.windows, w)
	r.tell(w)
	if w.Failure != "" && ctx.Err() == nil {
		return fmt.Errorf("%w: %s: %s\n%s", ErrNotRecovered, w.Fault, w.Failure, r.diagnose(ctx))
	}
	return nil
}

// prepare waits until all copies are in sync, and creates a scene for each
// fault.
func (r *runner) prepare(ctx context.Context, step Step, w *Window) ([]*scene, error) {
	waiting, cancel := r.within(ctx)
	defer cancel()
	if err := r.awaitCalm(waiting); err != nil {
		return nil, fmt.Errorf("%w before %s: %w\n%s", ErrNotRecovered, w.Fault, err, r.diagnose(ctx))
	}
	status, err := r.Driver.Status(waiting)
	if err != nil {
		return nil, fmt.Errorf("before %s: %w", w.Fault, err)
	}
	random := rand.New(rand.NewPCG(step.seed, 0))
	var scenes []*scene
	for _, spec := range lastFirst(step.Faults) {
		if f, _ := faultOf(spec.Name); f.losesDisk && status.MinInSync < 2 {
			w.NotRun = fmt.Sprintf("a disk must not be lost with min-in-sync %d", status.MinInSync)
		}
		scenes = append(scenes, &scene{driver: r.Driver, cluster: r.Driver, spec: spec, random: random, status: status, window: w, note: w.note})
	}
	return scenes, nil
}

// awaitCalm waits until all copies are in sync, also after [Options.BeforeStrike].
func (r *runner) awaitCalm(ctx context.Context) error {
	if err := r.Driver.AwaitInSync(ctx); err != nil || r.BeforeStrike == nil {
		return err
	}
	if err := r.BeforeStrike(ctx); err != nil {
		return err
	}
	return r.Driver.AwaitInSync(ctx)
}

// lastFirst sorts the faults in the reverse order of their ends. A fault that
// damages the data of a node must be ended last, because its end waits until
// the whole cluster is in sync.
func lastFirst(specs []Spec) []Spec {
	return slices.SortedStableFunc(slices.Values(specs), func(a, b Spec) int {
		order := map[bool]int{true: -1}
		f, _ := faultOf(a.Name)
		g, _ := faultOf(b.Name)
		return order[f.losesDisk] - order[g.losesDisk]
	})
}

// within returns a context that times out after RecoverWithin.
func (r *runner) within(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, r.RecoverWithin, fmt.Errorf("it took longer than %v", r.RecoverWithin))
}

func (r *runner) diagnose(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), diagnoseWithin)
	defer cancel()
	return r.Driver.Diagnose(ctx)
}

// act starts the faults, holds them, ends them, and waits until the cluster has
// recovered.
func (r *runner) act(ctx context.Context, step Step, w *Window, scenes []*scene) {
	w.Began = time.Now()
	if w.NotRun == "" {
		r.begin(ctx, w, scenes)
		r.tell(*w)
	}
	if w.Failure == "" && w.NotRun == "" {
		_ = sleep.For(ctx, step.Hold)
	}
	for _, s := range slices.Backward(scenes) {
		r.heal(ctx, w, s)
	}
	w.Healed = time.Now()
	waiting, cancel := r.within(ctx)
	defer cancel()
	if err := r.Driver.AwaitInSync(waiting); err != nil && ctx.Err() == nil {
		w.fail("%v", err)
	}
	w.Recovered = time.Now()
}

// heal ends one fault. It does so even if the run is interrupted, or if another
// fault could not be ended.
func (r *runner) heal(ctx context.Context, w *Window, s *scene) {
	healing, cancel := r.within(context.WithoutCancel(ctx))
	defer cancel()
	if err := s.heal(healing); err != nil {
		w.fail("heal %s: %v", s.spec, err)
	}
}

func (r *runner) begin(ctx context.Context, w *Window, scenes []*scene) {
	beginning, cancel := r.within(ctx)
	defer cancel()
	for _, s := range scenes {
		if err := s.begin(beginning); err != nil && ctx.Err() == nil {
			w.fail("begin %s: %v", s.spec, err)
			return
		}
	}
}

func (w *Window) fail(format string, args ...any) {
	if w.Failure != "" {
		w.Failure += "; "
	}
	w.Failure += fmt.Sprintf(format, args...)
}

func (w *Window) note(format string, args ...any) {
	if w.Detail != "" {
		w.Detail += "; "
	}
	w.Detail += fmt.Sprintf(format, args...)
}
