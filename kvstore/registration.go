package kvstore

import (
	"sync"

	"github.com/prometheus/client_golang/prometheus"
)

// This file remembers the metrics that a part of a program has registered, so that it can
// remove all of them when it stops, or fails to start.

// registrations is a [prometheus.Registerer] in front of another one.
type registrations struct {
	prometheus.Registerer
	mu         sync.Mutex
	collectors []prometheus.Collector
}

// newRegistrations returns an empty set.
func newRegistrations(registerer prometheus.Registerer) *registrations {
	return &registrations{Registerer: registerer}
}

// Register implements [prometheus.Registerer].
func (s *registrations) Register(collector prometheus.Collector) error {
	if err := s.Registerer.Register(collector); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.collectors = append(s.collectors, collector)
	return nil
}

// MustRegister implements [prometheus.Registerer].
func (s *registrations) MustRegister(collectors ...prometheus.Collector) {
	for _, collector := range collectors {
		if err := s.Register(collector); err != nil {
			panic(err)
		}
	}
}

// UnregisterAll removes the metrics of the set.
func (s *registrations) UnregisterAll() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, collector := range s.collectors {
		s.Unregister(collector)
	}
	s.collectors = nil
}
