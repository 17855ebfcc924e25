package migration

// Report is the state of a copy that a node receives, as kvctl and the console read it. It has the
// fields of api.Migration of the store, which explains them.
type Report struct {
	Partition string  `json:"partition"`
	Node      string  `json:"node"`
	Source    string  `json:"source,omitempty"`
	Phase     string  `json:"phase"`
	Waiting   string  `json:"waiting,omitempty"`
	Bytes     uint64  `json:"bytes"`
	Total     uint64  `json:"total"`
	Resumed   uint64  `json:"resumed"`
	Rate      float64 `json:"rate"`
	ETA       float64 `json:"eta_seconds"`
	Behind    uint64  `json:"behind"`
	Reason    string  `json:"reason"`
	Seconds   float64 `json:"seconds"`
	Failures  int     `json:"failures"`
}

// InHook is the phase of a copy that an application makes in a hook of its own. The report then has
// no progress, and its seconds are those of the hook's call.
const InHook Phase = "in the hook"
