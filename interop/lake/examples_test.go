//go:build interop

// SPDX-License-Identifier: Apache-2.0

package lake

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"gregor/internal/testing/await"
	"gregor/internal/testing/process"
	"gregor/interop/fixture"
)

func TestExampleLake(t *testing.T) {
	t.Parallel()
	p := inDirectory(t)
	output, err := exec.CommandContext(t.Context(), fixture.Cache("examples", "lake"), "-warehouse", p.root).CombinedOutput()
	const last = "lake: 1 Ada 110.00 2019-12-10 London, 7 Edsger -5.25 NULL London\n"
	if err != nil || !strings.Contains(string(output), last) {
		t.Fatalf("%v, want %q in the output:\n%s", err, last, output)
	}

	columns := []column{{"id", "int"}, {"name", "string"}, {"balance", "decimal(10,2)"}, {"since", "date"}, {"city", "string"}}
	for _, reader := range withFlink {
		p.table("customers").wantRows(t, reader, columns, "", rowsOf("1|Ada|110.00|18240|London", "7|Edsger|-5.25|null|London"))
	}
}

// prints compares only the standard output, because a reader may warn of things such as control
// groups. It also returns all that the command has printed.
func prints(cmd *exec.Cmd, want string) (bool, string) {
	var warnings strings.Builder
	cmd.Stderr = &warnings
	output, _ := cmd.Output()
	return string(output) == want, string(output) + warnings.String()
}

// TestPageViewsEndInATable runs the recipe of the guide's page, with free ports in place of its own.
func TestPageViewsEndInATable(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/guide/uses/website-activity.md")
	fixture.Check(t, err)
	_, section, _ := strings.Cut(string(page), "\n## With the binary alone\n")
	blocks := regexp.MustCompile("(?ms)^```\\w+\n(.*?)^```").FindAllStringSubmatch(section, -1)
	if len(blocks) != 4 {
		t.Fatalf("the section has %d blocks, want the server, the commands, the query and its result", len(blocks))
	}

	dir, broker, collector, worker := t.TempDir(), fixture.FreeAddr(t), fixture.FreeAddr(t), fixture.FreeAddr(t)
	ports := strings.NewReplacer("127.0.0.1:8084", collector, "localhost:8084", collector)
	shell := func(script string) *exec.Cmd {
		cmd := exec.Command("bash", "-ec", ports.Replace(script))
		cmd.Dir = dir
		cmd.Env = append(os.Environ(), "PATH="+fixture.Cache()+":"+fixture.Cache("lake-python", "bin")+":"+os.Getenv("PATH"),
			"KAFKA_BROKERS="+broker, "KAFKA_CONNECT_URL=http://"+worker)
		return cmd
	}

	server := shell(fmt.Sprintf("exec %s -o listeners=PLAINTEXT://%s -o connect.listeners=http://%s -o gregor.http.listener=none -o log.dirs=data",
		strings.TrimSpace(blocks[0][1]), broker, worker))
	server.Stderr = t.Output()
	process.StartInTest(t, server)
	for _, address := range []string{collector, worker} {
		fixture.Check(t, await.Listener(await.Limit, address))
	}

	if output, err := shell(blocks[1][1]).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	await.Until(t, "the result "+blocks[3][1], func() (bool, string) {
		time.Sleep(5 * readPause)
		return prints(shell(blocks[2][1]), blocks[3][1])
	})

	// Whatever visitors send, the table goes on, and its numbers stay numbers.
	var wide strings.Builder
	for i := range 1001 {
		fmt.Fprintf(&wide, `,"f%d":1`, i)
	}
	for i, c := range []struct{ events, query, want string }{
		{`{"seconds":null,"price":null,"tags":[]}`, "count()", "2"},
		{`[{"seconds":"long"},{"seconds":1e999999},{"seconds":9,"price":9,"tags":[9]},{"seconds":10,"price":10}]`, "max(seconds), max(price), max(tags[1])", "10,10,9"},
		{`[{"path":"/wide"` + wide.String() + `},{"PATH":1,"":2,"price":"free","path":"/last"}]`, "count(), max(path), max(price)", `8,"/wide",10`},
		{`{}`, "count(), countIf(_kafka_overflow LIKE '%long%' OR _kafka_overflow LIKE '%1e999999%' OR _kafka_overflow LIKE '%free%')", "9,3"},
		{
			`[{"Title":1,"Referrer":2,"time":"now"},{"title":"Kettles","referrer":"/","time":7}]`,
			"max(title), max(referrer), max(time), countIf(toString(_collector) LIKE '%curl%')", `"Kettles","/",7,11`,
		},
		{
			`[{"seconds":1e400},{"seconds":123456789012345678901234567890}]`,
			"max(seconds), countIf(_kafka_overflow LIKE '%1e400%' OR _kafka_overflow LIKE '%123456789012345678901234567890%')", "10,2",
		},
	} {
		if output, err := shell("curl -sSf localhost:8084/events/pageview -d '" + c.events + "'").CombinedOutput(); err != nil {
			t.Fatalf("events %d: %v\n%s", i, err, output)
		}
		query := fmt.Sprintf(`python -m chdb "SELECT %s FROM icebergLocal('$PWD/lake/default/web_pageviews')" CSV`, c.query)
		await.Until(t, c.query+" = "+c.want, func() (bool, string) {
			time.Sleep(5 * readPause)
			return prints(shell(query), c.want+"\n")
		})
	}
}
