package main

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/certwatch"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// overridden returns warnings about settings that have no effect. The caller has not
// yet derived the token.
func (c *config) overridden() (warnings []string) {
	if c.control.Token != "" && c.JoinTokenFile != "" {
		warnings = append(warnings, "JOIN_TOKEN_FILE is ignored, because JOIN_TOKEN is set: remove one of them")
	}
	return warnings
}

// warnings returns the problems of the settings, each with its fix.
func (c *config) warnings(hasUsers bool) []string {
	warnings := slices.Concat(c.misspelled, c.ineffective)
	if !c.store.Anonymous {
		return warnings
	}
	add := func(problem string) { warnings = append(warnings, problem+": "+c.howToSecure()) }
	if c.control.Insecure {
		add("INSECURE: every machine that reaches this node can read, change and delete everything")
	}
	if c.TLSCertFile != "" && c.control.Token == "" {
		add("TLS_CERT_FILE is ignored, because a node without a token uses no TLS")
	} else if c.TLSCertFile != "" {
		add("TLS_CERT_FILE is ignored for Redis clients, and HTTP clients can connect without TLS")
	}
	if hasUsers {
		add("users are optional, because clients without a token have all permissions")
	}
	return warnings
}

// clusterWarnings returns the settings that do not fit the cluster, each with its fix.
func clusterWarnings(ck *clusterkit.ClusterKit) []string {
	warnings := ck.Warnings()
	for i, warning := range warnings {
		warnings[i] = inSettingNames(warning)
	}
	return warnings
}

// howToSecure says how an anonymous node gets TLS and users.
func (c *config) howToSecure() string {
	switch {
	case c.control.Insecure:
		return "start all nodes without INSECURE, with ANONYMOUS=false and the same JOIN_TOKEN"
	case c.control.Token == "":
		return "on loopback, start all nodes with ANONYMOUS=false and the same JOIN_TOKEN"
	default:
		return "start the node with ANONYMOUS=false"
	}
}

// logNew logs the current warnings that were not logged before, and returns all current ones.
func logNew(log *slog.Logger, logged, current []string) []string {
	for _, warning := range current {
		if !slices.Contains(logged, warning) {
			log.Warn(warning)
		}
	}
	return current
}

// followWarnings logs each warning when it appears, until the context ends.
func followWarnings(ctx context.Context, log *slog.Logger, logged []string, current func() []string) {
	for {
		logged = logNew(log, logged, certwatch.Unlogged(current()))
		if sleep.For(ctx, time.Second) != nil {
			return
		}
	}
}
