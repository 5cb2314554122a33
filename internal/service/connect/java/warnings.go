// SPDX-License-Identifier: Apache-2.0

package java

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"gregor/connect"
	"gregor/internal/service/connect/task"
)

// Warnings returns what is valid in a connector's configuration, but probably not what its author wants.
func (r *Runtime) Warnings(ctx context.Context, c Connector) ([]string, error) {
	stored, err := r.currentConfigs(ctx)
	if err != nil {
		return nil, err
	}
	complete := connect.Config(stored.Connectors[c.Name].Config)

	known, err := r.declaredSettings(ctx, complete, c.Type == "sink")
	if err != nil {
		return nil, err
	}

	withConverter := complete
	if !complete.Has("value.converter") {
		if withConverter, err = workerProperties(r.settings, nil); err != nil {
			return nil, err
		}
		_ = r.translateConverters(withConverter, r.installedClasses()) // The child's state reports an error.
	}
	conversion := task.Conversion{
		Class: withConverter.String("value.converter"), Settings: withConverter.Prefixed("value.converter."),
		IsSink: c.Type == "sink", IsJava: true, Decimals: task.KeepsDecimals(complete),
	}

	warnings := conversion.Warnings()
	if !complete.Has("value.converter") && (r.settings.Has("value.converter") || r.settings.Has(workerPrefix+"value.converter")) {
		for i := range warnings {
			warnings[i] += " in the worker, or together with value.converter in the connector"
		}
	}
	return append(misspellings(c.Config, known), warnings...), nil
}

// declaredSettings returns the names of the settings of every connector, and of those that the classes in use declare.
func (r *Runtime) declaredSettings(ctx context.Context, config connect.Config, isSink bool) (names []string, _ error) {
	for _, s := range task.CommonSettings(isSink) {
		names = append(names, s.Name)
	}

	for prefix, class := range namedClasses(config) {
		response, err := r.Call(ctx, Request{Method: http.MethodGet, Path: pluginPath(class)})
		if isRefusal(err) {
			continue // The connector's status reports an unknown class.
		}
		if err != nil {
			return nil, err
		}

		var definitions []struct{ Name string }
		if err := decode(response, &definitions); err != nil {
			return nil, err
		}
		for _, d := range definitions {
			names = append(names, prefix+d.Name)
		}
		if hasAnyPrefix(prefix, "transforms.", "predicates.") {
			names = append(names, prefix+"type", prefix+"predicate", prefix+"negate")
		}
	}
	return union(names), nil
}

// misspellings is silent about other unknown properties, because many plug-ins read more than they declare.
func misspellings(config map[string]string, known []string) (warnings []string) {
	for _, name := range slices.Sorted(maps.Keys(config)) {
		i := slices.IndexFunc(known, func(other string) bool { return differsByATypo(name, other) })
		if i >= 0 && !slices.Contains(known, name) {
			warnings = append(warnings, fmt.Sprintf("%.200s is not among the connector's settings; did you mean %.200s?", name, known[i]))
		}
	}
	return warnings
}

// differsByATypo tells whether one character is added, missing or wrong, or whether two neighbours are swapped.
func differsByATypo(a, b string) bool {
	for a != "" && b != "" && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	for a != "" && b != "" && a[len(a)-1] == b[len(b)-1] {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}

	swapped := len(a) == 2 && len(b) == 2 && a[0] == b[1] && a[1] == b[0]
	return swapped || max(len(a), len(b)) == 1
}
