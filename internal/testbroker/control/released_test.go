// SPDX-License-Identifier: Apache-2.0

package control

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/testbroker"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/freeport"
)

func readText(path string) string {
	return strings.ReplaceAll(string(assert.Must(os.ReadFile(path))), "\r\n", "\n")
}

// transcripts returns the sessions of all releases.
func transcripts() (text string) {
	for _, path := range assert.Must(filepath.Glob("testdata/released-*.txt")) {
		text += readText(path)
	}
	return text
}

func TestReleasedCommandsKeepTheirResponses(t *testing.T) {
	t.Parallel()
	for _, session := range strings.Split(transcripts(), "\n= ")[1:] {
		name, lines, _ := strings.Cut(session, "\n")
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			addr := assert.Must(freeport.Addr())
			_, port, _ := strings.Cut(addr, ":")
			p := launch(t)
			for line := range strings.Lines(strings.ReplaceAll(lines, "PORT", port)) {
				switch line[0] {
				case '>':
					p.send(line[1:])
				case '<':
					if got := p.receive(); !fits(decode(got), decode(line[1:])) {
						t.Fatalf("the response is\n%s\nwant\n%s", got, line[2:])
					}
				case '!':
					consume(t, addr)
				}
			}
		})
	}
}

func decode(text string) (value any) {
	if err := json.Unmarshal([]byte(text), &value); err != nil {
		panic(err)
	}
	return value
}

// fits compares a JSON value with the pattern of a transcript.
func fits(got, want any) bool {
	switch want := want.(type) {
	case map[string]any:
		object, ok := got.(map[string]any)
		for name, value := range want {
			field, has := object[name]
			ok = ok && has && fits(field, value)
		}
		return ok
	case []any:
		list, ok := got.([]any)
		return ok && slices.EqualFunc(list, want, fits)
	}

	text, _ := got.(string)
	_, isNumber := got.(float64)
	return got == want || (want == "*" && text != "") || (want == -1.0 && isNumber)
}

func TestATranscriptNoticesAChange(t *testing.T) {
	const want = `{"a":"*","b":[{"c":-1}],"d":null}`
	for got, isSame := range map[string]bool{
		`{"a":"x","b":[{"c":3,"new":1}],"d":null}`: true,
		`{"a":"","b":[{"c":3}],"d":null}`:          false,
		`{"a":"x","b":[{"c":"3"}],"d":null}`:       false,
		`{"a":"x","b":null,"d":null}`:              false,
		`{"a":"x","b":[{"c":3}]}`:                  false,
	} {
		assert.Equal(t, got+" fits", fits(decode(got), decode(want)), isSame)
	}
}

// consume commits the records of "orders" until the test ends.
func consume(t *testing.T, addr string) {
	cl := assert.Must(kgo.NewClient(kgo.SeedBrokers(addr), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"),
		kgo.DisableAutoCommit(), kgo.MetadataMinAge(10*time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return time.Millisecond })))
	t.Cleanup(cl.Close)
	go func() {
		for t.Context().Err() == nil {
			_ = cl.CommitRecords(t.Context(), cl.PollFetches(t.Context()).Records()...) // A failure shows in the wait for the group.
		}
	}()
}

func fieldsOf(a action) (names []string) {
	for field := range reflect.TypeOf(a).Elem().Fields() {
		names = append(names, field.Tag.Get("json"))
	}
	return names
}

func TestEveryFieldIsInATranscript(t *testing.T) {
	text := transcripts()
	for name, a := range commands() {
		lines := strings.Join(regexp.MustCompile(`"command":"`+name+`".*`).FindAllString(text, -1), "")
		for _, field := range append(fieldsOf(a), name) {
			if !strings.Contains(lines, `"`+field+`"`) {
				t.Errorf("no transcript uses %s of the command %s: add it to the file of the next release", field, name)
			}
		}
	}
}

var codeSpan = regexp.MustCompile("`([^`]+)`")

// cells returns the rows of the tables in one section of the reference, with the code spans of each cell.
func cells(section string) (rows [][]string) {
	_, text, _ := strings.Cut(readText("../../../docs/reference/test-broker.md"), "\n## "+section+"\n")
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, "| `") {
			rows = append(rows, strings.Split(strings.Trim(line, "|\n"), "|"))
		}
	}
	return rows
}

func spans(cell string) (names []string) {
	for _, m := range codeSpan.FindAllStringSubmatch(cell, -1) {
		names = append(names, m[1])
	}
	return names
}

func TestTheReferenceListsTheCommandsAndTheirFields(t *testing.T) {
	got, want := map[string][]string{}, map[string][]string{}
	for _, row := range cells("Commands") {
		if len(row) == 4 {
			got[spans(row[0])[0]] = spans(row[1])
		}
	}
	for name, a := range commands() {
		want[name] = fieldsOf(a)
	}
	assert.Equal(t, "the commands", got, want)
}

func TestTheReferenceListsTheDefaults(t *testing.T) {
	listed := map[string]bool{}
	for _, row := range cells("Defaults") {
		for _, name := range spans(row[0]) {
			for _, kind := range []string{"consumer", "share", "streams"} {
				listed[strings.ReplaceAll(name, "TYPE", kind)+"="+strings.TrimSpace(row[1])] = true
			}
		}
	}
	assert.Equal(t, "the defaults", slices.Sorted(maps.Keys(listed)), slices.Sorted(slices.Values(testbroker.FastDefaults())))
}

func TestEveryRequestTypeOfTheReferenceIsKnown(t *testing.T) {
	rows := regexp.MustCompile(`(?m)^\| (\d+) \| (\w+) \|`).FindAllStringSubmatch(readText("../../../docs/reference/apis.md"), -1)
	assert.Equal(t, "the reference has rows", len(rows) > 0, true)
	for _, row := range rows {
		if key, err := requestNamed(row[2]); err != nil || strconv.Itoa(int(key)) != row[1] {
			t.Errorf("%s has the key %d and the error %v, want %s", row[2], key, err, row[1])
		}
	}
}
