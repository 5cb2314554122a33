// SPDX-License-Identifier: Apache-2.0

package principal

import (
	"os"
	"strings"
	"testing"
)

// TestMapping compares with Kafka's answers in testdata/mapping.txt, which testdata/Mapping.java wrote.
func TestMapping(t *testing.T) {
	t.Parallel()
	data, err := os.ReadFile("testdata/mapping.txt")
	if err != nil {
		t.Fatal(err)
	}
	var rules *Rules
	var text string
	cases := 0
	for line := range strings.Lines(string(data)) {
		f := strings.Split(strings.TrimSuffix(line, "\n"), "\t")
		if len(f) == 1 {
			text = f[0]
			if rules, err = ParseRules([]string{text}); err != nil && !strings.Contains(err.Error(), "ssl.principal.mapping.rules") {
				t.Errorf("%s: the error does not name the setting: %v", text, err)
			}
			continue
		}
		got := "invalid"
		if rules != nil {
			if got, err = rules.Map(f[1]); err != nil {
				got = "error"
			}
		}
		if got != f[2] {
			t.Errorf("%s: %q becomes %q, Kafka says %q (%v)", text, f[1], got, f[2], err)
		}
		cases++
	}
	if cases < 100 {
		t.Errorf("only %d cases", cases)
	}
}

func TestParts(t *testing.T) {
	t.Parallel()
	// Where the configuration has split the text at its commas, they are put back.
	rules, err := ParseRules([]string{"RULE:^CN=(.*?)", "OU=Lab$/$1/", "DEFAULT"})
	if err != nil {
		t.Fatal(err)
	}
	if name, err := rules.Map("CN=ann,OU=Lab"); name != "ann" || err != nil {
		t.Errorf("%q, %v", name, err)
	}
	rules, err = ParseRules(nil)
	if err != nil {
		t.Fatal(err)
	}
	if name, err := rules.Map("CN=ann"); name != "CN=ann" || err != nil {
		t.Errorf("without rules: %q, %v", name, err)
	}
}

func FuzzParseRules(f *testing.F) {
	f.Add("RULE:^CN=(.*?),OU=ServiceUsers.*$/$1/L, DEFAULT", "CN=ann,OU=ServiceUsers")
	f.Add(`RULE:a\/b//U,,RULE:(x)/\$2$2/`, "x")
	f.Add("RULE:", "")
	f.Fuzz(func(t *testing.T, text, dn string) {
		rules, err := ParseRules([]string{text})
		if err != nil || len(dn) > 100 || strings.ContainsAny(text, "*+{") {
			return // a match may take a second
		}
		name, err := rules.Map(dn)
		if err == nil && len(rules.rules) == 0 {
			t.Errorf("%q without a rule", name)
		}
	})
}
