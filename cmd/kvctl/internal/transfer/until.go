package transfer

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/archive"
	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/internal/cli"
)

var utcName = regexp.MustCompile(`^:?(Etc/)?(UTC|GMT)0?$`)

// resolveUntil returns the time of --until, or zero for the last cut. It counts from the clock of the
// cluster, which also dates the cuts.
func (k *kvctl) resolveUntil(ctx context.Context, text string, c archive.Cluster, resumes bool) (time.Time, error) {
	if text == "" || strings.EqualFold(text, "now") || strings.EqualFold(text, "latest") {
		return time.Time{}, nil
	}
	// Go silently uses UTC if it does not know the zone.
	if zone := k.Getenv("TZ"); zone != "" && time.Local.String() == "UTC" && !utcName.MatchString(zone) {
		return time.Time{}, session.Usage(fmt.Errorf("TZ is %q, which is no time zone that kvctl knows here: unset it, and give --until an offset like +01:00", zone))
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
