package transfer

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/archive"
	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/internal/cli"
)

// resolveUntil returns the time of --until, or zero for the last cut. It counts from the clock of the
// cluster, which also dates the cuts.
func resolveUntil(ctx context.Context, text string, c archive.Cluster, resumes bool) (time.Time, error) {
	if text == "" || strings.EqualFold(text, "now") || strings.EqualFold(text, "latest") {
		return time.Time{}, nil
	}
	cluster, err := bulk.Connect(ctx, c.Client)
	if err != nil {
		return time.Time{}, err
	}
	until, isRelative, err := cli.ParsePastTime(text, cluster.Now().Local())
	if err == nil && isRelative && resumes {
		err = errors.New("that is another moment by now: use the one that the interrupted restore has printed")
	}
	if err != nil {
		return until, session.Usage(fmt.Errorf("--until is %q: %w", text, err))
	}
	return until, nil
}
