package nemesis

import (
	"fmt"
	"iter"
	"math/rand/v2"
	"time"
)

// Plan determines which faults happen and when. The same plan always makes the
// same choices.
type Plan struct {
	// Strikes are the faults to choose from. If they have times, each of them
	// happens once at its time.
	Strikes []Strike
	// Seed determines all random choices: the order, the variants and the nodes.
	Seed uint64
	// Hold is the duration of faults that do not set their own. Calm is the time
	// without faults before each fault.
	Hold, Calm Span
}

// Span is a range of durations.
type Span struct{ Min, Max time.Duration }

func (s Span) draw(random *rand.Rand) time.Duration {
	return s.Min + time.Duration(random.Int64N(int64(s.Max-s.Min)+1))
}

// Validate returns an error that names the invalid setting.
func (p Plan) Validate() error {
	for _, s := range []struct {
		name string
		Span
	}{{"hold", p.Hold}, {"calm", p.Calm}} {
		if s.Min < 0 || s.Max < s.Min {
			return fmt.Errorf("%s is %v to %v: use two durations, the longer one last", s.name, s.Min, s.Max)
		}
	}
	if len(p.Strikes) == 0 {
		return fmt.Errorf("there are no faults to inject")
	}
	return nil
}

// Step is one strike of a plan. Only the nodes that it hits are still open.
type Step struct {
	Strike
	// Round counts from 1. Each round has every strike once.
	Round int
	Calm  time.Duration
	// seed determines which nodes are hit.
	seed uint64
}

// Steps returns the steps of the plan. Strikes with times come once, in the
// order of the list. Strikes without times come in endless rounds, each in
// random order.
func (p Plan) Steps() iter.Seq[Step] {
	return func(yield func(Step) bool) {
		random := rand.New(rand.NewPCG(p.Seed, 0))
		variants := &deck{random: random, left: map[string][]string{}}
		for round := 1; ; round++ {
			order := random.Perm(len(p.Strikes))
			for i := range order {
				s := p.Strikes[order[i]]
				if s.Timed {
					s = p.Strikes[i]
				}
				if !yield(p.step(s, round, random, variants)) {
					return
				}
			}
			if p.Strikes[0].Timed {
				return
			}
		}
	}
}

func (p Plan) step(s Strike, round int, random *rand.Rand, variants *deck) Step {
	step := Step{Strike: s, Round: round, Calm: p.Calm.draw(random), seed: random.Uint64()}
	if hold := p.Hold.draw(random); s.Hold == 0 {
		step.Hold = hold
	}
	step.Faults = nil
	for _, spec := range s.Faults {
		if f, ok := faultOf(spec.Name); ok && spec.Variant == "" && len(f.variants) > 0 && len(spec.params) == 0 {
			spec.Variant = variants.draw(spec.Name, f.variants)
		}
		step.Faults = append(step.Faults, spec)
	}
	return step
}

// deck draws variants at random. It repeats a variant of a fault only after it
// has drawn all the others.
type deck struct {
	random *rand.Rand
	left   map[string][]string
}

func (d *deck) draw(name string, all []string) string {
	if len(d.left[name]) == 0 {
		for _, i := range d.random.Perm(len(all)) {
			d.left[name] = append(d.left[name], all[i])
		}
	}
	drawn := d.left[name][0]
	d.left[name] = d.left[name][1:]
	return drawn
}
