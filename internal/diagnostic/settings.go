package diagnostic

import (
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"sync"
)

// Secret replaces the value of a secret.
const Secret = "(secret)"

// secretName matches the names of settings whose values are secrets, but not those of their files.
var secretName = regexp.MustCompile(`(?i)(token|secret|password)s?$`)

// Settings are the settings in force on a node, by component and name. The library, the store and
// kvnode each record their own. The zero value is empty, and safe for concurrent use.
type Settings struct {
	mu         sync.Mutex
	components map[string]map[string]string
}

// Set records one setting. Of a secret, it records only whether it is set.
func (s *Settings) Set(component, name string, value any) {
	text := fmt.Sprint(value)
	if text != "" && secretName.MatchString(name) {
		text = Secret
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.components == nil {
		s.components = map[string]map[string]string{}
	}
	if s.components[component] == nil {
		s.components[component] = map[string]string{}
	}
	s.components[component][name] = text
}

// SetFields records the exported fields of a struct of options. It skips functions, interfaces and nil pointers.
func (s *Settings) SetFields(component string, options any) {
	s.setFields(component, "", reflect.ValueOf(options))
}

func (s *Settings) setFields(component, prefix string, options reflect.Value) {
	for field, value := range options.Fields() {
		if !field.IsExported() {
			continue
		}
		value = reflect.Indirect(value)
		switch value.Kind() {
		case reflect.Invalid, reflect.Func, reflect.Interface:
		case reflect.Struct:
			s.setFields(component, prefix+field.Name+".", value)
		default:
			s.Set(component, prefix+field.Name, value.Interface())
		}
	}
}

// All returns a copy of the settings.
func (s *Settings) All() map[string]map[string]string {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := map[string]map[string]string{}
	for component, settings := range s.components {
		all[component] = maps.Clone(settings)
	}
	return all
}
