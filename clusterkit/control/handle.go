package control

// Handle holds a [Plane] for the public type ClusterKit, which embeds it. It has no exported method, so
// it adds nothing to the API of that type.
type Handle struct{ plane *Plane }

// HandleOf returns the handle of a plane.
func HandleOf(plane *Plane) Handle { return Handle{plane} }

func (h Handle) unwrap() *Plane { return h.plane }

// Of returns the plane of a ClusterKit of the root package.
func Of(ck interface{ unwrap() *Plane }) *Plane { return ck.unwrap() }
