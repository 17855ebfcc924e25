package batch_test

import (
	"testing"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/storetest"
)

func TestMain(m *testing.M) { storetest.Main(m) }
