package repair

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/test/kit/memnet"
)

// slowStorage works for ten minutes. It then stalls, fails or echoes, as the request says.
type slowStorage struct{ Storage }

func (slowStorage) ServeRepair(ctx context.Context, request []byte, progress func()) ([]byte, error) {
	for range 60 {
		if err := sleep.For(ctx, 10*time.Second); err != nil {
			return nil, err
		}
		progress()
	}
	switch string(request) {
	case "stall":
		return request, sleep.For(ctx, 2*stallTimeout)
	case "fail":
		return nil, errors.New("bad sector")
	default:
		return request, nil
	}
}

func TestReadWaitsWhileTheSourceMakesProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const address = "source:80"
		network := memnet.ForTest(t)
		listener, err := network.Attach("source").Listen("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		source := New(t.Context(), Options{Storage: slowStorage{}})
		go func() { _ = http.Serve(listener, source.Handler()) }() // it ends with the network
		client := peer.NewClient(network.Attach("caller").DialContext, func() string { return "cluster" })
		defer client.Close()
		read := func(request string) ([]byte, error) {
			return readCall.Call(t.Context(), client, address, []byte(request))
		}

		if got, err := read(heartbeat + "data"); err != nil || string(got) != heartbeat+"data" {
			t.Errorf("a slow read returns %q, %v", got, err)
		}
		if _, err := read("fail"); err == nil || !strings.Contains(err.Error(), "bad sector") {
			t.Errorf("a failed read returns %v", err)
		}
		if _, err := read("stall"); err == nil {
			t.Error("the caller has waited for a stalled source")
		}
	})
}
