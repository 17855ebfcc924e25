package clustertest

import (
	"context"
	"errors"

	"github.com/skshohagmiah/clusterkit"
)

// Application is one run of a program that creates its ClusterKit itself: see [Config.Open].
type Application interface {
	// ClusterKit returns the node of the application.
	ClusterKit() *clusterkit.ClusterKit
	// Start starts the application and its node. It does not wait for other nodes.
	Start() error
	// Stop ends the application and its node in an orderly way. After a kill, it is called
	// without a network and with an aborted node, and must only release what is still held.
	// It is called once, also if Start has failed.
	Stop(ctx context.Context) error
}

// bareNode is the application of a cluster without [Config.Open].
type bareNode struct{ kit *clusterkit.ClusterKit }

func openBareNode(o clusterkit.Options) (Application, error) {
	kit, err := clusterkit.NewClusterKit(o)
	if err != nil {
		return nil, err
	}
	return bareNode{kit}, nil
}

func (n bareNode) ClusterKit() *clusterkit.ClusterKit { return n.kit }

func (n bareNode) Start() error { return n.kit.StartInBackground() }

// Stop leaves the hooks of a killed node running. The end of the test waits for them.
func (n bareNode) Stop(ctx context.Context) error {
	if errors.Is(n.kit.Err(), clusterkit.ErrStopped) {
		return nil
	}
	err := n.kit.Shutdown(ctx)
	if errors.Is(err, clusterkit.ErrLastReplica) && !n.kit.Options().VolatileStore {
		// The test may keep the data across the restart. A second call returns only the other errors.
		return n.kit.Shutdown(ctx)
	}
	return err
}
