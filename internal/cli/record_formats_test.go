// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/service/registry/registrytest"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

func TestWrongFormatsAndCopiesAreRefused(t *testing.T) {
	t.Parallel()
	var steps []step
	for line, says := range map[string]string{
		"topic copy a a": "the same topic", "topic copy a b -p 0": "1 or more", "topic copy a b --partitioner mine": "expected java",
		"topic copy a b --wait -1s": "negative", "consume t --message M": "need --proto", "consume t --proto a --decode": "together",
		"consume t --proto a --value-format hex": "together", "produce t -k 1 --key-format integer": "long (8)",
		"produce t --key-format long": "needs --key", "produce t --jsonl --value-format hex": "together",
	} {
		steps = append(steps, step{line: line, status: 2, says: says})
	}
	runSteps(t, "--client-config missing.properties", steps)
}

func TestConsumeObeysAutoCommitOfTheCommandLine(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "application.properties")
	assert.NoError(t, os.WriteFile(file, []byte("enable.auto.commit=false\nisolation.level=read_committed\n"), 0o600))
	runSteps(t, "-b "+newCopyRig(t).broker.Addr(), []step{
		{line: "produce t", in: "1\n2\n3\n"},
		{line: "consume t -g g --from end -X enable.auto.commit=false"},
		{line: "consume t -g g -n 1 -X enable.auto.commit=true", out: "1\n"},
		{line: "consume t -g g -X enable.auto.commit=false", out: "2\n3\n", says: "stay as they are"},
		{line: "consume t -X group.id=g -f -n 1 -X enable.auto.commit=FALSE", out: "2\n"},
		{line: "consume t -g g -n 1 --client-config " + file, out: "2\n", says: "commits the offsets of group g, although"},
		{line: "consume t -g g --client-config " + file, out: "3\n", says: "add --committed"},
	})
}

func TestNumbersAndHeadersAsTyped(t *testing.T) {
	t.Parallel()
	runSteps(t, "-b "+newCopyRig(t).broker.Addr(), []step{
		{line: "produce t -K : --key-format long --value-format double -H trace-id=t77", in: "\ufeff-2: 1.5\r\n\r\n"},
		{line: "produce t -K : --key-format int --value-format float -H other=t77 -H trace-id=t8", in: "258:0.1"},
		{line: "produce t -K : --key-format short --value-format hex", in: "1:7ff0 0000 0000 0000"},
		{line: "produce t --value-format short", in: "\n32768", status: 1, says: `line 2: the value: "32768" is not a number that fits`},
		{line: "produce t --value-format float", in: "1e39", status: 1, says: "fits the format float"},
		{line: "consume t -n 2 -F %k:%v, --key-format hex --value-format hex", out: "fffffffffffffffe:3ff8000000000000,00000102:3dcccccd,"},
		{line: "consume t -F %k:%v, --key-format long --value-format double", out: `-2:1.5,258:0.1,1:"+Inf",`},
		{line: "consume t -F %o --value-format double --filter value==1.5", out: "0"},
		{line: "consume t -F %k -o 2 --key-format double", status: 1, out: "\x00\x01", says: "a double has 8"},
		{line: "consume t -F %h --filter trace-id=t77", says: "records such as offset 0 of t-0 are left out"},
		{line: `consume t -F %h --filter headers["trace-id"]=="t77"`, out: "trace-id=t77"},
		{line: "consume t -F %o --filter t77", out: "01"},
	})
}

func TestProtobufWithAFile(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	assert.NoError(t, os.Mkdir(filepath.Join(dir, "shop"), 0o700))
	for name, text := range map[string]string{
		"item": "\ufeff" + `syntax = "proto3"; message Item { string name = 1; }`,
		"order": `syntax = "proto3"; // import "old.proto";` + "\r\n" + `import public 'shop/item.proto'; import "google/protobuf/any.proto";
			message Key { int32 id = 1; } message Order { int32 count = 1; Item item = 2; }`,
		"cycle": `import "cycle.proto";`, "bare": `syntax = "proto3";`, "broken": "\nmessage {",
	} {
		assert.NoError(t, os.WriteFile(filepath.Join(dir, "shop", name+".proto"), []byte(text), 0o600))
	}
	read := "consume t --proto " + filepath.Join(dir, "shop")
	orders := read + "/order.proto --message Order -F %v -I " + dir
	runSteps(t, "-b "+newCopyRig(t).broker.Addr(), []step{
		{line: "produce t -k 0807 --key-format hex --value-format hex", in: "0802 1203 0a0161\n0000000009 0202 0803\n0804 1801\nff\n000000000900\n"},
		{line: orders + " -n 1 --key-message Key -F %k%v", out: `{"id":7}{"count":2,"item":{"name":"a"}}`},
		{line: orders + " --until 3 --filter value.count==3", out: `{"count":3}`},
		{line: orders + " -o 2 -n 1", out: `{"count":4}`, says: "without fields that its schema lacks"},
		{line: orders + " -o 3 -n 1", status: 1, out: "\xff", says: "cannot be decoded"},
		{line: orders + " -o 4", status: 1, out: "\x00\x00\x00\x00\x09\x00", says: "does not name the message Order"},
		{line: read + "/order.proto -I " + dir, status: 2, says: "choose one of Key, Order"},
		{line: read + "/order.proto", status: 1, says: "--proto-path"},
		{line: read + "/cycle.proto", status: 1, says: "part of a cycle"},
		{line: read + "/bare.proto", status: 2, says: "declares no message"},
		{line: read + "/broken.proto", status: 1, says: "broken.proto: line 2"},
	})
}

func TestProduceSaysWhatItDoesNotEncode(t *testing.T) {
	t.Parallel()
	r := newCopyRig(t)
	with := " -X schema.registry.url=" + registrytest.Start(t)
	terminal{t, nil}.expect(`syntax = "proto3"; message M { int32 n = 1; }`, "schema register t-value -"+with, 0, "")
	silent := func(input, line string) {
		t.Helper()
		said := errorsOf(t, r.broker, input, line+with)
		assert.Equal(t, "a warning in "+said, strings.Contains(said, "warning"), false)
	}

	silent(`{"n":1}`, "produce t --encode")
	edited := strings.Replace(r.expect("", "consume t --decode --jsonl"+with, 0, ""), `"n":1`, `"n":2`, 1)
	r.expect(edited, "produce t --jsonl --encode"+with, 0, "valueDecoded were ignored")
	silent(edited, "produce t --jsonl --reencode")

	silent(`{"n":1}`, "produce t")
	typed := func(topic string) string {
		var said strings.Builder
		env := &Env{In: strings.NewReader(`{"n":1}`), Out: t.Output(), Err: &said, Terminal: true}
		Main(t.Context(), append(strings.Fields("gregor produce "+topic+with), r.flags...), env)
		return said.String()
	}
	assert.Equal(t, "a warning for a topic without a schema", strings.Contains(typed("other"), "warning"), false)
	// A registry that is slow gives no hint.
	await.Match(t, func() string { return typed("t") }, "the subject t-value has a schema.*--encode")
}
