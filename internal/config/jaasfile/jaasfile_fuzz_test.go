// SPDX-License-Identifier: Apache-2.0

package jaasfile

import (
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"

	"gregor/internal/config/jaas"
)

// FuzzParse checks that an error repeats nothing of a file, and that the value of a -D option arrives unchanged in its
// option and cannot add another.
func FuzzParse(f *testing.F) {
	const module = "org.apache.kafka.common.security.plain.PlainLoginModule"
	f.Add([]byte("KafkaServer {\n  "+module+" required // why\n  user_a=\"${p}\" /* } */ b='c';\n};\nClient { x optional; };"), "se\"cr\\et")
	f.Add([]byte("\xff\xfeA\x00{\x00}\x00"), "${p}")
	f.Add([]byte(`"A" { "open`), "';x=y")

	message := regexp.MustCompile(`^line \d+: (a quote is not|expected the name|an earlier entry|the semicolon|a login module|a \$|the last)`)
	f.Fuzz(func(t *testing.T, data []byte, value string) {
		_, err := Parse(data, "-Dp="+value)
		if err != nil && utf8.Valid(data) && !strings.Contains(string(data), "\x00") && !message.MatchString(err.Error()) {
			t.Fatalf("the error %q is none of the fixed ones", err)
		}

		// The JVM's options are split at spaces, and lose the quotes around them.
		if fields := strings.Fields(value); len(fields) != 1 || fields[0] != value || strings.Trim(value, `"'`) != value {
			return
		}
		file, err := Parse([]byte("S { "+module+` required password="${p}"; };`), "-Dp="+value)
		if err != nil {
			t.Fatalf("%q: %v", value, err)
		}
		login, err := jaas.Parse(file.Login("S", "PLAIN"))
		if err != nil || (utf8.ValidString(value) && login.Text("password") != value) {
			t.Fatalf("%q does not arrive in %q: %v", value, file["S"], err)
		}
	})
}
