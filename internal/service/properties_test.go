// SPDX-License-Identifier: Apache-2.0

package service

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"gregor/internal/config"
)

var testProperties = Properties{
	{Name: "timeout.ms", Type: config.Int, Default: "1500", Valid: config.AtLeast(1)},
	{Name: "login", Type: config.String, Default: "auto", Valid: config.OneOf("auto", "none")},
	{Name: "enable", Type: config.Boolean, Default: "true"},
	{Name: "hosts", Type: config.List},
	{Name: "ssl.*"},
}

func TestReadGivesValuesOrDefaults(t *testing.T) {
	for name, c := range map[string]struct {
		settings Settings
		want     string
	}{
		"nothing is set":        {nil, "1.5s auto true []"},
		"empty counts as unset": {Settings{"timeout.ms": " ", "login": "", "enable": ""}, "1.5s auto true []"},
		"spaces and upper case": {Settings{"timeout.ms": " +20 ", "login": "NONE", "enable": "False"}, "20ms none false []"},
		"a list keeps repeats":  {Settings{"hosts": "a, ,b,a,"}, "1.5s auto true [a b a]"},
	} {
		v, err := testProperties.Read(c.settings)
		got := fmt.Sprintf("%v %v %v %v", v.Millis("timeout.ms"), v.Choice("login"), v.Bool("enable"), v.List("hosts"))
		if got != c.want || err != nil {
			t.Errorf("%s: %s, %v; want %s", name, got, err, c.want)
		}
	}
}

func TestReadNamesEveryWrongValue(t *testing.T) {
	for _, number := range []string{"0", "2147483648", "1.5"} {
		settings := Settings{"x.timeout.ms": number, "x.login": "maybe", "x.enable": "yes"}
		_, err := testProperties.Prefixed("x.").Read(settings)
		for name, value := range settings {
			if want := value + " for configuration " + name; err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("error %v, want one with %q", err, want)
			}
		}
	}
}

func TestUnknownSettingsAreLogged(t *testing.T) {
	var log strings.Builder
	env := &Env{Settings: Settings{"timeout.m": "1", "ssl.protocol": "TLS", "login": "none"}, Log: slog.New(slog.NewTextHandler(&log, nil))}
	env.WarnOfUnknown(testProperties)
	const want = "timeout.m is not known and is ignored; did you mean timeout.ms?"
	if got := log.String(); !strings.Contains(got, want) || strings.Count(got, "\n") != 1 {
		t.Errorf("log %q, want only %q", got, want)
	}
}
