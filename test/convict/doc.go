// Package convict shows that the load tester finds violations in real processes. It runs Redis, whose
// defaults are known to lose writes, and nodes with a broken rule. Redis without faults must pass,
// which checks the model against a store that this project has not written.
//
// The simulators and the virtual campaigns cover the rules of the protocol at less cost, and the
// tests of package check cover each kind of anomaly.
//
// The tests need the build tag "convict"; see make planted SUITE=processes.
package convict
