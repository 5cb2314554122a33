// SPDX-License-Identifier: Apache-2.0

package startup

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
)

func TestSecretArgumentsAreNotListed(t *testing.T) {
	const (
		given  = "-o node.id=1 --override=ssl.key.password=a=b --hmac abc --hmac=abc SCRAM-SHA-512=[name=x,password=abc] --topic secrets"
		listed = "-o node.id=1 --override=ssl.key.password=*** --hmac *** --hmac=*** SCRAM-SHA-512=[name=x,password=**** --topic secrets"
	)
	if os.Getenv("LIST_ARGUMENTS") != "" {
		HideSecretArguments()
		line, err := os.ReadFile("/proc/self/cmdline")
		fmt.Println("listed:", strings.Split(strings.TrimSuffix(string(line), "\x00"), "\x00")[3:], "kept:", os.Args[3:], err)
		return
	}
	child := exec.Command(os.Args[0], append([]string{"-test.run=" + t.Name(), "--"}, strings.Fields(given)...)...)
	child.Env = append(os.Environ(), "LIST_ARGUMENTS=1")
	out, err := child.CombinedOutput()
	if want := "listed: [" + listed + "] kept: [" + given + "]"; err != nil || !strings.Contains(string(out), want) {
		t.Errorf("%v\n got %s\nwant %s", err, out, want)
	}
}
