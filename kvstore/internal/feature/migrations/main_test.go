package migrations_test

import (
	"testing"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
)

func TestMain(m *testing.M) { storetest.Main(m) }
