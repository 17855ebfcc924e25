package dnscache_test

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/dnscache"
)

const briefly = 100 * time.Millisecond

// inEachOutage runs a test after the peer was reached once, and DNS has then begun to fail.
func inEachOutage(t *testing.T, test func(w *world)) {
	t.Helper()
	for name, outage := range outages() {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.mustReach(oldIP, 0)
				w.setDNS(outage)
				test(w)
			})
		})
	}
}

func TestDialsUseTheLastAddressDuringAnOutage(t *testing.T) {
	inEachOutage(t, func(w *world) {
		for range 100 {
			w.mustReach(oldIP, briefly)
			w.advance(time.Second)
		}
		w.mustReach(oldIP, 0)
		if w.cache.Problem(peer) == nil || !w.cache.IsFailing(peer) {
			w.t.Error("the outage is not reported")
		}
		if w.cache.Resolve(w.t.Context(), peer) == nil || w.cache.Confirm(w.t.Context(), peer, "") == nil {
			w.t.Error("the last address passes as a current one")
		}

		w.setDNS(resolvesTo(oldIP))
		w.mustReach(oldIP, briefly)
		w.advance(2 * time.Second)
		w.mustReach(oldIP, 0)
		w.advance(briefly)
		if err := w.cache.Problem(peer); err != nil {
			w.t.Errorf("after the outage: %v", err)
		}
	})
}

func TestALostQueryIsNoProblem(t *testing.T) {
	inWorld(t, func(w *world) {
		w.mustReach(oldIP, 0)
		w.setDNS(outages()["silence"])
		w.mustReach(oldIP, briefly)
		w.setDNS(resolvesTo(oldIP))
		w.advance(time.Minute)
		if err := w.cache.Problem(peer); err != nil {
			w.t.Error(err)
		}
	})
}

func TestAFirstLookupOutlivesItsDial(t *testing.T) {
	inWorld(t, func(w *world) {
		w.setDNS(reply{after: 5 * time.Second, addrs: []string{oldIP}})
		if _, err := w.dial(); !errors.As(err, new(*net.DNSError)) || !errors.Is(err, context.DeadlineExceeded) {
			w.t.Errorf("the first dial returns %v", err)
		}
		if w.cache.Unresolved(peer) == nil {
			w.t.Error("the name counts as resolved")
		}
		w.advance(2 * time.Second)
		w.mustReach(oldIP, time.Second)
	})
}

func TestAMovedNameIsFollowedAtOnce(t *testing.T) {
	for _, old := range []host{accepts, refuses, silent} {
		inWorld(t, func(w *world) {
			w.mustReach(oldIP, 0)
			w.setHost(oldIP, old)
			w.setDNS(reply{after: briefly / 2, addrs: []string{newIP}})
			w.mustReach(newIP, briefly/2)
			if !w.cache.HasMoved(peer, oldIP+":9001") || w.cache.LastConnected(peer) != newIP+":9001" {
				w.t.Error("the cache does not know the move")
			}
		})
	}
}

func TestASlowAnswerRedirectsADial(t *testing.T) {
	for _, old := range []host{refuses, silent} {
		inWorld(t, func(w *world) {
			w.mustReach(oldIP, 0)
			w.setHost(oldIP, old)
			w.setDNS(reply{after: 5 * briefly, addrs: []string{newIP}})
			w.mustReach(newIP, 5*briefly)
		})
	}
}

func TestASlowAnswerDisownsTheOldAddress(t *testing.T) {
	inWorld(t, func(w *world) {
		w.mustReach(oldIP, 0)
		w.setDNS(reply{after: 5 * briefly, addrs: []string{newIP}})
		w.mustReach(oldIP, briefly)
		if w.cache.Confirm(w.t.Context(), peer, oldIP+":9001") == nil {
			w.t.Error("the old address is confirmed")
		}
		w.mustReach(newIP, 0)
	})
}

// A container stops, and returns with another address while a dial waits for the old one.
func TestANameThatReturnsRedirectsADial(t *testing.T) {
	inEachOutage(t, func(w *world) {
		w.setHost(oldIP, silent)
		time.AfterFunc(5*briefly, func() { w.setDNS(resolvesTo(newIP)) })
		w.mustReach(newIP, time.Second)
	})
}

func TestADeadPeerFailsFastDuringAnOutage(t *testing.T) {
	inEachOutage(t, func(w *world) {
		w.setHost(oldIP, refuses)
		_, _ = w.dial()
		began := time.Now()
		_, err := w.dial()
		if !errors.Is(err, syscall.ECONNREFUSED) || !strings.Contains(err.Error(), "DNS") || time.Since(began) > 0 {
			w.t.Errorf("after %v, the dial returns %v", time.Since(began), err)
		}
	})
}

func TestADialWithoutDeadlineGivesUpOnANameThatIsGone(t *testing.T) {
	inEachOutage(t, func(w *world) {
		w.setHost(oldIP, silent)
		if _, err := w.cache.DialContext(w.t.Context(), "tcp", peer); !errors.Is(err, os.ErrDeadlineExceeded) {
			w.t.Errorf("the dial returns %v", err)
		}
	})
}

func TestEveryAddressOfANameIsTried(t *testing.T) {
	const ipv6, refusing = "2001:db8::1", "192.0.2.3"
	inWorld(t, func(w *world) {
		w.setHost(ipv6, silent)
		w.setHost(refusing, refuses)
		w.setHost(oldIP, silent)
		w.setDNS(resolvesTo(ipv6, refusing, oldIP, newIP))
		w.mustReach(newIP, 5*briefly)
		w.setDNS(outages()["SERVFAIL"])
		w.mustReach(newIP, 5*briefly)
	})
}

// reopen saves the cache, and replaces it with one that has read the file.
func (w *world) reopen(dir string) {
	ctx, cancel := context.WithTimeout(w.t.Context(), time.Second)
	defer cancel()
	w.cache.KeepSaved(ctx, dir)
	w.cache.Close()
	w.cache = dnscache.Open(w, dir, slog.New(slog.DiscardHandler))
}

func TestARestartKeepsTheLastAddress(t *testing.T) {
	inEachOutage(t, func(w *world) {
		w.reopen(w.t.TempDir())
		w.mustReach(oldIP, briefly)
	})
}

func TestARestartCanListenOnItsOwnName(t *testing.T) {
	inWorld(t, func(w *world) {
		listen := func() {
			if _, err := w.cache.Listen("tcp", "self.test:9001"); err != nil {
				w.t.Fatal(err)
			}
		}
		w.setDNS(resolvesTo("2001:db8::1", ownIP))
		listen()
		w.setDNS(outages()["silence"])
		w.reopen(w.t.TempDir())
		listen()
	})
}

func TestACopyOnAnotherMachineForgetsTheAddresses(t *testing.T) {
	inEachOutage(t, func(w *world) {
		w.own = "192.0.2.200"
		w.reopen(w.t.TempDir())
		if ip, err := w.dial(); err == nil {
			w.t.Errorf("the copy reaches %s", ip)
		}
	})
}

func TestACorruptedFileIsIgnored(t *testing.T) {
	for _, content := range []string{"", "{", "null", `{"peer.test":{}}`, `{"peer.test":{"addrs":["other.test"],"local":"` + ownIP + `"}}`} {
		inWorld(t, func(w *world) {
			dir := w.t.TempDir()
			if err := os.WriteFile(filepath.Join(dir, "clusterkit-dns.json"), []byte(content), 0o600); err != nil {
				w.t.Fatal(err)
			}
			w.cache = dnscache.Open(w, dir, slog.New(slog.DiscardHandler))
			w.setDNS(reply{after: time.Second / 2, addrs: []string{newIP}})
			w.mustReach(newIP, time.Second)
		})
	}
}
