// SPDX-License-Identifier: Apache-2.0

// Package tooltable reads the tables of command lines in interop/tools, on which
// Kafka's tools and gregor's must print the same; README.md of interop tells the
// notation. The interop suite runs both makers' tools and can keep what Kafka's
// print (Recorded); a quick test beside gregor's tools compares with that,
// without Java.
package tooltable

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf16"
)

// Settings are the settings of the broker for a table, as name=value, beside those of the suite.
func Settings(table string) []string {
	if table == "share" {
		return []string{"group.share.min.heartbeat.interval.ms=100", "group.share.heartbeat.interval.ms=100", "group.share.assignment.interval.ms=0",
			"offsets.topic.num.partitions=1", "share.coordinator.state.topic.num.partitions=1"}
	}
	if table == "acls" {
		return []string{"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS"}
	}
	return nil
}

// Line is a command line of a table.
type Line struct {
	Text    string
	In      string // standard input
	Words   []string
	Prepare bool // gregor's tool runs on both sides
	masks   []*regexp.Regexp
	differs string // why the two are not the same
	status  bool   // the status differs, not only the output
}

// Parse reads command lines and writes the files among them into dir.
func Parse(text, dir string) (all []Line, err error) {
	next := Line{}
	for n, line := range strings.Split(text, "\n") {
		sign, rest, _ := strings.Cut(line, " ")
		switch sign {
		case "", "#":
		case "!", "!!":
			next.differs, next.status = rest, sign == "!!"
		case "~":
			var mask *regexp.Regexp
			mask, err = regexp.Compile(rest)
			next.masks = append(next.masks, mask)
		case ">":
			name, quoted, _ := strings.Cut(rest, " ")
			var content string
			if content, err = strconv.Unquote(quoted); err == nil {
				err = writeVariants(dir, name, content)
			}
		default:
			next.Text = line
			if sign == "+" {
				next.Prepare, line = true, rest
			}
			if in, bad := strconv.QuotedPrefix(line); bad == nil {
				next.In, err = strconv.Unquote(in)
				line = strings.TrimPrefix(line[len(in):], " | ")
			}
			next.Words = shellWords(line)
			all = append(all, next)
			next = Line{}
		}
		if err != nil {
			return nil, fmt.Errorf("line %d: %s: %w", n+1, line, err)
		}
	}
	return all, nil
}

// shellWords cuts at spaces outside of single quotes.
func shellWords(line string) []string {
	var words []string
	quoted, open := false, false
	for _, r := range line {
		switch {
		case r == '\'':
			quoted = !quoted
			if !open {
				words, open = append(words, ""), true
			}
		case r == ' ' && !quoted:
			open = false
		default:
			if !open {
				words, open = append(words, ""), true
			}
			words[len(words)-1] += string(r)
		}
	}
	return words
}

// writeVariants writes a file as it is, and as Windows and spreadsheets save
// it, in a directory for each way.
func writeVariants(dir, name, content string) error {
	wide := []byte{0xFF, 0xFE}
	for _, u := range utf16.Encode([]rune(content)) {
		wide = binary.LittleEndian.AppendUint16(wide, u)
	}
	for way, data := range map[string][]byte{
		"": []byte(content), "bom": []byte("\ufeff" + content), "utf16": wide,
		"crlf": []byte(strings.ReplaceAll(content, "\n", "\r\n")),
	} {
		if err := os.MkdirAll(filepath.Join(dir, way), 0o700); err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(dir, way, name), data, 0o600); err != nil {
			return err
		}
	}
	return nil
}

// Broker is what a table's lines are run against.
type Broker struct {
	Addr  string // host:port
	Dir   string // its directory; the log directory is data below it
	Files string // where Parse wrote the table's files
}

// Args are the arguments of l's tool for a broker.
func (l Line) Args(b Broker) []string {
	r := strings.NewReplacer("$broker", b.Addr, "$dir", b.Files, "$data", filepath.Join(b.Dir, "data"))
	args := []string{}
	for _, w := range l.Words[1:] {
		if w == "@" {
			args = append(args, "--bootstrap-server", b.Addr)
		} else {
			args = append(args, r.Replace(w))
		}
	}
	return args
}

// stackTrace is what Java prints of an exception below its message.
var stackTrace = regexp.MustCompile(`(?m)^([\w$]+\.)+\w*(Exception|Error)(: .*)?\n((Caused by: .*|\s+(at|\.\.\.) .*)\n)*\n?`)

// Result is what a tool left: its standard output and its status.
type Result struct {
	Out    string
	Status int
}

// Result makes what a tool printed comparable: without what only that broker
// has, and without what l's masks match.
func (l Line) Result(b Broker, out string, status int) Result {
	_, port, _ := strings.Cut(b.Addr, ":")
	out = stackTrace.ReplaceAllString(out, "")
	out = strings.NewReplacer(b.Addr, "$broker", b.Dir, "$server", b.Files, "$dir").Replace(out)
	out = regexp.MustCompile(`\b`+port+`\b`).ReplaceAllLiteralString(out, "$port") // not the same digits in a timestamp

	// The verifiable producer prints these fields in the order in which reflection finds them, which depends on the release of Java.
	out = regexp.MustCompile(`("partition":\d+),("offset":\d+,"topic":"[^"]*")`).ReplaceAllString(out, "$2,$1")

	for _, m := range l.masks {
		out = m.ReplaceAllString(out, "~")
	}
	return Result{out, status}
}

// Compare tells what is wrong with ours, given what Kafka's tool left: "" where
// the two are the same, or differ as the table says.
func (l Line) Compare(ours, kafkas Result) string {
	out, status := ours.Out != kafkas.Out, ours.Status != kafkas.Status
	switch {
	case l.Prepare && ours.Status+kafkas.Status == 0 && !strings.Contains(ours.Out+kafkas.Out, "Error"):
	case l.Prepare, out && l.differs == "", status != l.status:
		return fmt.Sprintf("gregor: status %d\n%.2000s\nKafka: status %d\n%.2000s", ours.Status, ours.Out, kafkas.Status, kafkas.Out)
	case l.differs != "" && !out && !status:
		return "the two are the same now, although the table says: " + l.differs
	}
	return ""
}
