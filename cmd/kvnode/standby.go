package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// standbyMode is the value of STANDBY. It says when kvnode waits for the command join.
//
// Docker and Kubernetes restart a container whatever its exit code, so a decommissioned node that
// exits would restart in a loop. On standby, the process keeps running outside the cluster.
type standbyMode string

const (
	// standbyOff lets a decommissioned node exit.
	standbyOff standbyMode = "off"
	// standbyRemoved puts a node on standby when the cluster has removed it.
	standbyRemoved standbyMode = "removed"
	// standbySpare also puts a new node on standby.
	standbySpare standbyMode = "spare"
)

func (m standbyMode) MarshalText() ([]byte, error) { return []byte(m), nil }

func (m *standbyMode) UnmarshalText(text []byte) error {
	mode := standbyMode(strings.ToLower(string(text)))
	if !slices.Contains([]standbyMode{standbyOff, standbyRemoved, standbySpare}, mode) {
		return errors.New("use off, removed or spare")
	}
	*m = mode
	return nil
}

// onStandby reports whether the node has to wait for the command join before it starts.
func (c *config) onStandby() bool {
	isNew := c.stored == nil
	return c.isRemoved() || c.Standby == standbySpare && isNew && !exists(c.joinRequest())
}

// standBy waits until a join is requested or the context ends. After a request, the data directory
// is that of a new node.
func (c *config) standBy(ctx context.Context, log *slog.Logger) error {
	if err := os.MkdirAll(c.control.DataDir, 0o700); err != nil {
		return usageError{fmt.Errorf("DATA_DIR: %w: give this user access, or name another directory", err)}
	}
	listener, err := listen(c.network(), "HTTP_ADDR", c.control.HTTPAddr)
	if err != nil {
		return err
	}
	probing, stop := context.WithCancel(ctx)
	var probes sync.WaitGroup
	defer probes.Wait()
	defer listener.Close()
	defer stop()
	probes.Go(func() { answerOnlyProbes(probing, listener, c.control.NodeID) })

	log.Info("this node is on standby, outside the cluster: to add it, run kvnode join with its settings", "node", c.control.NodeID)
	if !c.awaitJoinRequest(ctx) || !c.isRemoved() {
		return nil
	}
	archive, err := c.archiveRemoved()
	if err != nil {
		return fmt.Errorf("DATA_DIR: the files of the removed node cannot be moved aside: %w", err)
	}
	log.Info("joining as a new node; the files of the removed node were moved aside", "directory", archive)
	return nil
}

// answerOnlyProbes answers liveness probes until the context ends and the listener is closed. It
// closes all other connections, so that clients treat the node as down and use another one.
func answerOnlyProbes(ctx context.Context, listener net.Listener, nodeID string) {
	var conns sync.WaitGroup
	defer conns.Wait()
	for ctx.Err() == nil {
		conn, err := listener.Accept()
		if err != nil {
			_ = sleep.For(ctx, joinPoll) // the process may be out of file descriptors
			continue
		}
		conns.Go(func() {
			defer conn.Close()
			cancelClose := context.AfterFunc(ctx, func() { _ = conn.Close() })
			defer cancelClose()
			_ = conn.SetDeadline(time.Now().Add(healthTimeout))
			request := make([]byte, maxProbeBytes)
			length, _ := conn.Read(request) // after an error, there is no request
			if isProbe(request[:length]) {
				writeAlive(conn, nodeID)
			}
		})
	}
}
