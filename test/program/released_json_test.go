// SPDX-License-Identifier: Apache-2.0

// Programs read the --json output of gregor's commands. testdata/released has the output of
// released versions; every field of it must still exist, with a value of the same kind. Fields may
// be added.
package program_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// releasedCommands are executed in this order on an empty broker.
var releasedCommands = []string{
	"topic create orders -p 2",
	"topic create old",
	"produce orders --file lines --key k",
	"consume orders",
	"consume orders --group readers",
	"topic list",
	"topic show orders",
	"topic grow orders -p 3",
	"topic delete old",
	"config set orders retention.ms=86400000",
	"config show orders",
	"config explain num.partitions",
	"group list",
	"group show readers",
	"group seek readers --to start",
	"group delete readers",
	"txn list",
	"txn holders orders",
	"cluster show",
	"cluster status",
	"cluster balance",
}

func TestReleasedJSON(t *testing.T) {
	t.Parallel()
	if program := os.Getenv("PROGRAM"); program != "" {
		all, err := json.MarshalIndent(commandsAsJSON(t, program), "", " ")
		if err == nil {
			err = os.WriteFile(filepath.Join(releasedData, os.Getenv("RELEASED")+".json"), append(all, '\n'), 0o644)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	now := commandsAsJSON(t, "")
	files, err := filepath.Glob(filepath.Join(releasedData, "*.json"))
	if err != nil || len(files) == 0 {
		t.Fatalf("no output of a released version: %v", err)
	}
	for _, path := range files {
		raw, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		var released map[string]any
		if err := json.Unmarshal(raw, &released); err != nil {
			t.Fatal(err)
		}
		for command, was := range released {
			for _, lost := range missing(command, was, now[command]) {
				t.Errorf("%s: %s", filepath.Base(path), lost)
			}
		}
	}
}

// missing lists what one value has and the same value of a later version lacks.
func missing(at string, was, is any) []string {
	switch was := was.(type) {
	case nil:
		return nil
	case map[string]any:
		now, ok := is.(map[string]any)
		if !ok {
			return []string{fmt.Sprintf("%s is %T, was an object", at, is)}
		}
		var lost []string
		for key, v := range was {
			lost = append(lost, missing(at+" ."+key, v, now[key])...)
		}
		return lost
	case []any:
		now, ok := is.([]any)
		if !ok || (len(now) == 0 && len(was) > 0) {
			return []string{fmt.Sprintf("%s is %v, was a list of %d", at, is, len(was))}
		}
		if len(was) == 0 {
			return nil
		}
		return missing(at+"[0]", was[0], now[0])
	default:
		if fmt.Sprintf("%T", was) != fmt.Sprintf("%T", is) {
			return []string{fmt.Sprintf("%s is %v, was %v", at, is, was)}
		}
		return nil
	}
}

func commandsAsJSON(t *testing.T, program string) map[string]any {
	t.Helper()
	p := newProcess(t, "group.initial.rebalance.delay.ms=0")
	p.program = program
	p.start()
	defer p.stop()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "lines"), []byte("a\nb\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	out := map[string]any{}
	for _, command := range releasedCommands {
		c := exec.Command(cmp.Or(program, os.Args[0]), append(strings.Fields(command), "--json")...)
		c.Env = append(os.Environ(), asGregor+"=1", "KAFKA_BROKERS="+p.addr)
		c.Dir = dir
		if _, err := c.StdinPipe(); err != nil { // at its end of input the server under test would stop
			t.Fatal(err)
		}
		raw, err := c.Output()
		if err != nil {
			t.Fatalf("gregor %s: %v\n%s", command, err, raw)
		}
		list := []any{}
		for d := json.NewDecoder(strings.NewReader(string(raw))); ; {
			var v any
			if err := d.Decode(&v); err != nil {
				if len(list) == 0 {
					t.Fatalf("gregor %s printed %q: %v", command, raw, err)
				}
				break
			}
			list = append(list, v)
		}
		out[command] = list
	}
	return out
}
