package compare

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"runtime/pprof"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// profileAll gives each load on kvnodes one more turn, and saves CPU profiles of it.
// Profiling costs time, so these turns are not part of the result.
func (c *comparison) profileAll(ctx context.Context, loads []load) error {
	for _, l := range loads {
		if len(c.servers[l.system].nodes) == 0 {
			continue
		}
		prefix := filepath.Join(c.Profiles, fmt.Sprintf("%d-%s-", c.keys.count(), l))
		if err := c.profile(ctx, l, prefix); err != nil {
			return fmt.Errorf("profile %s: %w", l, err)
		}
		fmt.Fprintf(c.Progress, "wrote %s*.pprof\n", prefix)
	}
	return nil
}

// profile saves a profile of each node, and one of this process with the Go client.
func (c *comparison) profile(ctx context.Context, l load, prefix string) error {
	d := max(time.Second, c.Duration.Round(time.Second)) // the nodes accept only whole seconds
	var profiles errgroup.Group
	profiled := *c
	profiled.onMeasuring = func() {
		profiles.Go(func() error { return profileSelf(ctx, d, prefix+"loadtest.pprof") })
		for _, n := range c.servers[l.system].nodes {
			profiles.Go(func() error { return profileNode(ctx, n.PprofAddr, d, prefix+n.ID+".pprof") })
		}
	}
	_, err := profiled.turn(ctx, l, d)
	return errors.Join(err, profiles.Wait())
}

func profileSelf(ctx context.Context, d time.Duration, file string) error {
	var profile bytes.Buffer
	if err := pprof.StartCPUProfile(&profile); err != nil {
		return err
	}
	err := sleep.ForCause(ctx, d)
	pprof.StopCPUProfile()
	if err != nil {
		return err
	}
	return os.WriteFile(file, profile.Bytes(), 0o644)
}

func profileNode(ctx context.Context, addr string, d time.Duration, file string) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, fmt.Sprintf("http://%s/debug/pprof/profile?seconds=%d", addr, d/time.Second), nil)
	if err != nil {
		return err
	}
	via := http.Client{Timeout: d + answerWithin, Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := via.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	profile, err := io.ReadAll(resp.Body)
	if err != nil {
		return err
	}
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("GET %s: %s: %s", req.URL, resp.Status, bytes.TrimSpace(profile))
	}
	return os.WriteFile(file, profile, 0o644)
}
