package main

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/testkit/await"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

func TestStatusBlamesACutLinkAndNotANode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kvtest.New(t, kvtest.Config{Cluster: clusterkit.Config{PartitionCount: 2}})
		kv := c.Client("node-1")
		c.Cut("node-2", "node-3")
		c.Eventually("one node to stay out", func() bool { return c.Map().Health().DeadNodes == 1 })
		await.True(t, "the link to be named", func() bool {
			status, err := kv.Status(t.Context())
			if err != nil {
				return false
			}
			err = diagnose(status)
			return errors.Is(err, errUnhealthy) && strings.HasSuffix(err.Error(), "the network is cut between node-3 and node-2")
		})
	})
}
