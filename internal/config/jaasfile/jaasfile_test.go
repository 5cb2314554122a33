// SPDX-License-Identifier: Apache-2.0

package jaasfile

import (
	"fmt"
	"strings"
	"testing"

	"gregor/internal/config/jaas"
	"gregor/internal/testing/assert"
)

func TestPassword(t *testing.T) {
	const begin = "KafkaServer {\r\n" + jaas.PlainModule + " required\r\npassword="
	const odd = "a\"b'\\;}//\n/*ü"
	for text, want := range map[string]string{
		begin + `"plum";};`:         "plum",
		"\ufeff" + begin + `plum;}`: "plum",
		begin + Quote(odd) + ";};":  odd,
		begin + `"${secret}s";};`:   `f"igs`,
		begin + "/* ; */ 'plum' // it's }\n;" + jaas.ScramModule + " required password=x;}; Client { a.Digest required; };": "plum",
		"\xff\xfe" + strings.Join(strings.Split(begin+"plum;};", ""), "\x00") + "\x00":                                      "plum",

		begin + `"${plum}";};`:      "error: line 3: a ${...} names no -D option",
		begin + "\"plum;\n};":       "error: line 3: a quote is not closed",
		begin + "plum\n};":          "error: line 4: the semicolon",
		begin + "plum;":             "error: line 3: the last entry is not closed",
		begin + "plum;};" + begin:   "error: the same name",
		"a required password=plum;": "error: must be in an entry",
	} {
		file, err := Parse([]byte(text), `-Dsecret=f"ig`)
		login, _ := jaas.Parse(file.Login("KafkaServer", "PLAIN"))
		assert.Result(t, text, login.Password(), err, want)
		assert.Equal(t, "the error has the password", strings.Contains(fmt.Sprint(err), "plum"), false)
	}
}

func TestPath(t *testing.T) {
	const option = "-Djava.security.auth.login.config="
	for options, want := range map[string]string{
		"-Xmx1g": "", option + "/a\n" + option + "/b": "/b", option + "=file:/a": "/a", `"` + option + `/a"`: "/a",
	} {
		assert.Equal(t, options, Path(options), want)
	}
}
