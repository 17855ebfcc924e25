// Package companion runs a small process beside a node. It waits for the end of the node's
// process, and proves it to the other nodes, which then take over without waiting for a
// lease. DESIGN.md of clusterkit explains why the proof is certain.
package companion

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/internal/machine"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

const (
	// reportTimeout limits how long a companion outlives its node. After that, the session
	// has expired or will soon.
	reportTimeout = 3 * time.Second
	callTimeout   = time.Second
	retryDelay    = 5 * time.Millisecond
)

// NewSecret returns a secret for one process. Only the process and its companion know it.
func NewSecret() string { return rand.Text() }

// ProcessID returns the public ID of the process with this secret.
func ProcessID(secret string) string {
	sum := sha256.Sum256([]byte(secret))
	return hex.EncodeToString(sum[:16])
}

// Briefing is what a companion needs to know to report the end of its node. The node sends
// a new one whenever something has changed. Without Voters, there is nothing to report.
type Briefing struct {
	Proof Proof `json:"proof"`
	// Cluster is the UUID of the cluster.
	Cluster string `json:"cluster"`
	// Tokens are those of the cluster, or "" without TLS.
	Tokens string `json:"tokens,omitempty"`
	// Voters are the Raft addresses of the other voters.
	Voters []string `json:"voters,omitempty"`
}

// Proof shows that a process has ended, because only its companion sends it.
type Proof struct {
	Node   string `json:"node"`
	Secret string `json:"secret"`
	// Term is the Raft term that the process led, or 0.
	Term uint64 `json:"term,omitempty"`
}

// ReportCall is the control call that takes a [Report] to a voter.
var ReportCall = raftnode.NewControlCall[Report, Answer]("/process-ended")

// Report is the request to a voter.
type Report struct {
	Proof Proof `json:"proof"`
	// Stand asks the voter to stand for election, if the process was the Raft leader.
	Stand bool `json:"stand,omitempty"`
}

// Answer is the response of a voter.
type Answer struct {
	// Settled is true if the voter is the Raft leader, and the process has no session any
	// more.
	Settled bool `json:"settled,omitempty"`
	// Log is the end of the voter's Raft log if it could replace the process as the Raft
	// leader, or nil.
	Log *raftnode.LogEnd `json:"log,omitempty"`
}

// Follow reads briefings until the process at the other end of the pipe has ended, and
// reports that. After any other error there is no proof, so it reports nothing.
func Follow(pipe io.Reader) {
	var current Briefing
	var client *raftnode.Client
	var rehearsals sync.WaitGroup
	defer rehearsals.Wait()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	for briefings := json.NewDecoder(pipe); ; {
		var next Briefing
		if err := briefings.Decode(&next); errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			break // the last briefing may be incomplete
		} else if err != nil {
			return
		}
		if client == nil || next.Tokens != current.Tokens || next.Cluster != current.Cluster {
			var err error
			if client, err = next.client(); err != nil {
				return
			}
		}
		current = next
		with := client
		rehearsals.Go(func() { next.rehearse(ctx, with) })
	}
	if len(current.Voters) > 0 {
		ctx, cancel := context.WithTimeout(ctx, reportTimeout)
		defer cancel()
		current.report(ctx, client)
	}
}

// rehearse sends a request without a proof to each voter, which changes nothing. The report
// is then faster, because all code that it needs is in memory.
func (b Briefing) rehearse(ctx context.Context, client *raftnode.Client) {
	for _, voter := range b.Voters {
		Briefing{}.call(ctx, client, voter, false)
	}
}

// client returns the client for reports. Its certificate takes a while, so it is created
// before it is needed.
func (b Briefing) client() (*raftnode.Client, error) {
	if b.Tokens == "" {
		return raftnode.NewGuestClient(machine.TCP{}, b.Cluster), nil
	}
	keyring, err := identity.NewKeyring(b.Proof.Node, nil, b.Tokens)
	if err != nil {
		return nil, err
	}
	return raftnode.NewGuestClient(secureDialer{keyring}, b.Cluster), nil
}

type secureDialer struct{ keyring *identity.Keyring }

func (d secureDialer) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	conn, err := machine.TCP{}.DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	secured, err := d.keyring.Connect(ctx, conn)
	if err != nil {
		_ = conn.Close()
	}
	return secured, err
}

// report repeats the report to all voters until the leader has settled it. If the process
// was the leader, the voter with the longest log is asked to stand for election. A majority
// must have answered before, because its longest log has all committed entries.
func (b Briefing) report(ctx context.Context, client *raftnode.Client) {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	type answered struct {
		voter string
		Answer
	}
	answers := make(chan answered)
	for _, voter := range b.Voters {
		wg.Go(func() {
			for ctx.Err() == nil {
				answer := b.call(ctx, client, voter, false)
				select {
				case answers <- answered{voter, answer}:
				case <-ctx.Done():
				}
				_ = sleep.For(ctx, retryDelay)
			}
		})
	}
	logs := make(map[string]raftnode.LogEnd)
	best, majority := "", (len(b.Voters)+1)/2+1
	for {
		select {
		case a := <-answers:
			if a.Settled {
				return
			}
			if a.Log == nil || len(logs) >= majority {
				continue
			}
			if logs[a.voter] = *a.Log; best == "" || logs[best].Before(*a.Log) {
				best = a.voter
			}
			if len(logs) == majority {
				wg.Go(func() { b.call(ctx, client, best, true) })
			}
		case <-ctx.Done():
			return
		}
	}
}

// call sends one report. Without an answer, the result is empty.
func (b Briefing) call(ctx context.Context, client *raftnode.Client, voter string, stand bool) Answer {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	answer, _ := ReportCall.Call(ctx, client, voter, Report{Proof: b.Proof, Stand: stand})
	return answer
}
