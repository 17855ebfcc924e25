package main

import (
	"github.com/spf13/pflag"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/control"
)

// reportTo makes the settings in force part of the node's debug bundle, now and after each reload.
func (r *reloader) reportTo(ck *clusterkit.ClusterKit) {
	r.reported = control.Of(ck).Settings()
	r.report()
}

// report records the settings in force.
func (r *reloader) report() {
	const component = "kvnode"
	r.reported.Set(component, tokenSetting, r.cfg.control.Token)
	r.flags.VisitAll(func(f *pflag.Flag) {
		if f.Name != "help" && f.Name != "version" {
			r.reported.Set(component, settingName(f.Name), valueInForce(f))
		}
	})
}

// valueInForce returns the value of a flag. If its zero value selects a default, it describes that default.
func valueInForce(f *pflag.Flag) string {
	value := f.Value.String()
	described := defaultText.FindString(f.Usage)
	isZero := value == "" || value == "0" || value == "0s"
	if isZero && described != "" {
		return described
	}
	return value
}
