package compare

import (
	"context"
	"errors"
	"os"
	"time"

	"github.com/skshohagmiah/clusterkit/test/faults/cable"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
)

// withCluster calls use with a new cluster, and then stops the cluster. It keeps the data and logs in
// o.Dir only after an error. If rtt is not 0, the nodes run in network namespaces, with that round-trip
// time between them and to this process.
func withCluster(ctx context.Context, o Options, rtt time.Duration, use func(*servers) error) (err error) {
	dir, err := os.MkdirTemp(o.Dir, "cluster-")
	if err != nil {
		return err
	}
	defer func() {
		if err == nil {
			err = os.RemoveAll(dir)
		}
	}()
	var network *cable.Network
	if rtt > 0 {
		if network, err = cable.New(ctx, 0); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, network.Close()) }()
		o.place = func(id string) (localcluster.Place, error) {
			host, enter, err := network.Attach(ctx, id)
			return localcluster.Place{Host: host, Enter: enter}, err
		}
	}
	s, err := start(ctx, kvstore, o, dir)
	if err != nil {
		return err
	}
	defer s.close()
	s.valueBytes = o.ValueBytes
	if rtt > 0 {
		if err := delayLinks(network, s.nodes, rtt); err != nil {
			return err
		}
	}
	return use(s)
}

// delayLinks delays each direction of each link by half of rtt.
func delayLinks(network *cable.Network, nodes []*localcluster.Node, rtt time.Duration) error {
	shape := cable.Shape{Delay: rtt / 2}
	peers := []string{cable.Host}
	for _, n := range nodes {
		for _, peer := range peers {
			if err := errors.Join(network.Shape(n.ID, peer, shape), network.Shape(peer, n.ID, shape)); err != nil {
				return err
			}
		}
		peers = append(peers, n.ID)
	}
	return nil
}
