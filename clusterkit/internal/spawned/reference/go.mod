module github.com/skshohagmiah/clusterkit/clusterkit/internal/spawned/reference

go 1.26.0

require (
	github.com/skshohagmiah/clusterkit v0.0.0
	golang.org/x/exp v0.0.0-20260218203240-3dfff04db8fa
)

replace github.com/skshohagmiah/clusterkit => ../../../..
