package command_test

// The tests of the table also check the rows of the data types.
import _ "github.com/skshohagmiah/clusterkit/kvstore/internal/redis/datatype"
