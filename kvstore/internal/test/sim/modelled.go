package sim

import (
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/test/measure/model"
)

// searchTimeout limits the check of one history.
const searchTimeout = time.Minute

var actions = map[api.Op]model.Action{
	api.OpGet:       model.Get,
	api.OpSet:       model.Set,
	api.OpDelete:    model.Delete,
	api.OpIncrement: model.Increment,
	api.OpAppend:    model.Append,
	api.OpExpire:    model.Expire,
}

// modelled converts an operation to one of the model.
func (w *world) modelled(o *operation) model.Operation {
	m := model.Operation{Call: o.call, Return: o.end, Outcome: o.outcome, Steps: make([]model.Step, len(o.steps))}
	for i, s := range o.steps {
		m.Steps[i] = s.request()
		if s.TTL != 0 {
			m.Steps[i].Expiry = w.expiryWindow(o.call, o.end, time.Duration(s.TTL)*time.Millisecond)
		}
		if o.outcome == model.Succeeded {
			m.Steps[i].Shows, m.Steps[i].Shown = s.observed(o.results[i])
		}
	}
	return m
}

// request returns what the step asks of the store, apart from its TTL.
func (s step) request() model.Step {
	m := model.Step{Key: string(s.Key), Action: actions[s.Op], Data: string(s.Value), Delta: s.Delta, KeepExpiry: s.KeepTTL}
	switch s.If {
	case api.IfAbsent:
		m.If = model.IfEqual
	case api.IfPresent:
		m.If = model.IfPresent
	case api.IfVersion:
		m.If = model.IfEqual
		m.Expect = model.Value{Found: true, Data: s.Expect}
	}
	return m
}

// observed returns what the result of the step reveals about its key.
func (s step) observed(r api.Result) (model.Observation, model.Value) {
	switch {
	case s.Op == api.OpIncrement:
		return model.ValueAfter, model.Number(r.Number)
	case s.Op == api.OpAppend:
		return model.ValueAfter, model.Value{Found: true, Data: string(r.Value)}
	case s.Op == api.OpExpire:
		return model.Presence, model.Value{Found: r.Found}
	case s.Op == api.OpGet || s.Report:
		return model.ValueBefore, model.Value{Found: r.Found, Data: string(r.Value)}
	default:
		return model.Nothing, model.Value{}
	}
}
