// SPDX-License-Identifier: Apache-2.0

package program_test

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

func TestTheTestBrokerNeedsNoReaderOfItsLogAndEndsWithItsInput(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	cmd := exec.CommandContext(within(t, await.Limit), os.Args[0], "test-broker")
	cmd.Dir, cmd.Env = dir, append(os.Environ(), asGregor+"=1", "HOME="+dir, "TMPDIR="+dir, "GREGOR_LISTENERS=wrong")
	in, out := assert.Must(cmd.StdinPipe()), bufio.NewReader(assert.Must(cmd.StdoutPipe()))
	assert.Must(cmd.StderrPipe())
	assert.NoError(t, cmd.Start())
	run := func(command string) {
		fmt.Fprintf(in, `{"id":1,"command":%s}`+"\n", command)
		if line, err := out.ReadString('\n'); !strings.HasPrefix(line, `{"id":1,"result":`) {
			t.Fatalf("%s: the response is %q with %v, want a result", command, line, err)
		}
	}

	run(`"start"`)
	for i := range 200 { // The lines about these topics are more than a pipe holds.
		run(fmt.Sprintf(`"create_topic","topic":"%0240d"`, i))
	}
	assert.NoError(t, in.Close())
	assert.NoError(t, cmd.Wait())
	assert.Equal(t, "the number of files", len(assert.Must(os.ReadDir(dir))), 0)
}
