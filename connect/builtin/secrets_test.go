// SPDX-License-Identifier: Apache-2.0

package builtin

import (
	"slices"
	"strings"
	"testing"

	"gregor/connect"
	"gregor/internal/config"
	"gregor/internal/service/connect/secret"
	"gregor/internal/service/connect/task"
	"gregor/internal/testing/assert"
)

// eachSetting visits every setting of every connector, converter, transform and predicate, with a configuration that uses
// the plugin, and the name of a property in it that the setting covers.
func eachSetting(t *testing.T, visit func(rt *task.Runtime, c connect.Config, name string, s connect.Setting)) {
	rt := assert.Must(task.NewRuntime(task.Options{Plugins: Plugins()}))
	for _, p := range rt.Plugins() {
		c, prefix, settings := connect.Config{"connector.class": "file-sink"}, "", p.Settings
		switch p.Type {
		case "source", "sink":
			c["connector.class"] = p.Class
			settings = slices.Concat(settings, task.CommonSettings(p.Type == "sink"))
		case "transformation":
			c["transforms"], c["transforms.a.type"], prefix = "a", p.Class, "transforms.a."
		case "predicate":
			c["predicates"], c["predicates.a.type"], prefix = "a", p.Class, "predicates.a."
		default:
			c["value.converter"], prefix = p.Class, "value.converter."
		}

		if len(rt.Declared(c)) < len(p.Settings) {
			t.Fatalf("%s: its settings are not found", p.Class)
		}
		for _, s := range settings {
			visit(rt, c, prefix+strings.Replace(s.Name, "*", "of.tomorrow", 1), s)
		}
	}
}

func TestTheTypeOfEverySettingDecidesWhatIsHidden(t *testing.T) {
	const canary = "CANARY-1234"
	var last string
	var declared []connect.Setting
	eachSetting(t, func(rt *task.Runtime, c connect.Config, name string, s connect.Setting) {
		if plugin := c["connector.class"] + c["value.converter"] + c["transforms.a.type"] + c["predicates.a.type"]; plugin != last {
			last, declared = plugin, rt.Declared(c)
		}
		stored := connect.Config{name: canary}
		shown := secret.Shown(stored, declared)

		isFreeForm := strings.HasSuffix(s.Name, "*") && s.Type == ""
		if s.Type != connect.SettingPassword && !isFreeForm {
			hasHiddenParts := name == "http.headers.additional"
			if shown[name] != canary && !s.Ignored && !hasHiddenParts {
				t.Errorf("%s: %s is hidden by its name, want the type PASSWORD", last, name)
			}
			return
		}

		_, secrets, _ := secret.Resolve(stored, nil, declared, connect.Access{})
		argument := name + "=" + canary
		all := shown[name] + " " + secrets.Hide(canary) + " " + argument[:config.SecretStart("", argument)]
		if strings.Contains(all, canary) {
			t.Errorf("%s: the view, a trace and the process list show %q, want no value of %s", last, all, name)
		}
		assert.Equal(t, last+": "+name+" after it was sent back", assert.Must(secret.KeepStored(shown, stored, declared))[name], canary)
	})
}

func TestASettingThatSoundsSecretIsDeclaredSo(t *testing.T) {
	// These name or identify a credential, or have a word for one in another sense.
	others := []string{
		"rabbitmq.routing.key", "aws.access.key.id", "database.sslkey", "table.field.event.key", ".property", ".url", ".codes",
	}
	eachSetting(t, func(_ *task.Runtime, _ connect.Config, name string, s connect.Setting) {
		isText := (s.Type == "" || s.Type == connect.SettingString) && len(s.OneOf) == 0 && s.Check == nil && !s.Ignored
		isOther := slices.ContainsFunc(others, func(end string) bool { return strings.HasSuffix(name, end) })
		if isText && !isOther && secret.MayBeCredential(name, nil) {
			t.Errorf("%s has the type STRING, want PASSWORD", name)
		}
	})
}
