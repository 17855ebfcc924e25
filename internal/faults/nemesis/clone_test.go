package nemesis

import "context"

func (f *fake) Clone(_ context.Context, nodes ...string) error {
	return f.change("clone", map[string]bool{}, true, nodes...)
}
