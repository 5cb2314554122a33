// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"bytes"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"gregor/broker/brokertest"
	"gregor/internal/cli/profile"
	"gregor/internal/testing/freeport"
)

// Goal: after one login, commands need no flags; a failed one changes nothing; and credentials go only to
// the cluster of their profile.
func TestProfiles(t *testing.T) {
	t.Setenv("KAFKA_BROKERS", "")
	dir := t.TempDir()
	addr, err := freeport.Addr()
	if err != nil {
		t.Fatal(err)
	}
	_, stop := runServer(t, "its ACLs", "--secure", "-o", "log.dirs="+filepath.Join(dir, "data"), "-o", "gregor.http.listener=none",
		"-o", "listeners=SASL_SSL://"+addr+",NODES://127.0.0.1:0", "-o", "connection.failed.authentication.delay.ms=0")
	defer stop()
	open := brokertest.Start(t)
	open.Topic("in-the-open", 1)
	t.Chdir(dir)
	const password = ` pä"ss\u${a:b};🔑 `
	env := Env{Profiles: profile.Dir(filepath.Join(dir, "profiles"))}
	run := func(line, in string, status int, want string) {
		t.Helper()
		var out bytes.Buffer
		e := env
		e.In, e.Out, e.Err = strings.NewReader(in), &out, &out
		got := Main(t.Context(), strings.Fields("gregor "+line), &e)
		if got != status || !strings.Contains(strings.Join(strings.Fields(out.String()), " "), want) ||
			strings.Contains(out.String(), "pä") {
			t.Fatalf("%s: status %d, want %d and %q\n%s", line, got, status, want, &out)
		}
	}
	run("profile list --json", "", 0, "[]")
	run("login admin --client-config data/security/admin.properties", "", 0, "profile admin is in use")
	run("topic create orders", "", 0, "orders")
	run("user add ann", password+"\n", 0, "added ann")
	ann := "login ann --brokers " + addr + " --ca data/security/ca.pem --user ann"
	run(ann, "\ufeff"+password+"\r\n", 0, "profile ann is in use")
	run(ann, "wrong\n", 1, "not saved")
	run(ann, "", 1, "password is empty")
	run(ann+" --no-tls", "", 2, "together")
	run(ann+" --mechanism MD5", "", 2, "not MD5")
	run("login x --user ann --brokers "+addr, password, 1, "not saved")
	run("login x --ca data/security/ca.pem --brokers "+addr, "", 1, "--user")
	run("login x --brokers "+open.Addr(), "", 1, "--no-tls")
	run("login ../x --no-tls --brokers "+open.Addr(), "", 2, "not a valid name for a profile")
	t.Chdir(t.TempDir())
	run("topic list --json", "", 0, "[]") // as ann
	run("topic list --profile admin", "", 0, "orders")
	run("topic list --profile x", "", 1, "no profile x")
	run("topic list --profile ann --client-config f", "", 2, "together")
	run("topic list --brokers "+open.Addr(), "", 0, "in-the-open")
	run("profile list", "", 0, "ann * "+addr+" SASL_SSL ann")
	file := filepath.Join(dir, "profiles", "admin.properties")
	run("profile path admin", "", 0, file)
	run("kafka-topics --list --bootstrap-server "+addr+" --command-config "+file, "", 0, "orders")
	if info, err := os.Stat(file); err != nil || (runtime.GOOS != "windows" && info.Mode().Perm() != 0o600) {
		t.Errorf("%v, %v", info, err)
	}

	t.Setenv("KAFKA_BROKERS", open.Addr())
	run("topic list", "", 0, "in-the-open")
	run("profile use ann", "", 0, "not in use while")
	env.Profile = "admin"
	run("topic list", "", 0, "orders")

	for _, line := range []string{"profile use --none", "profile delete open"} {
		run("login open --no-tls --brokers "+open.Addr(), "", 0, "profile open")
		run(line, "", 0, "profile")
		if name, err := env.Profiles.Current(); name != "" || err != nil {
			t.Errorf("%s: %q is in use, %v", line, name, err)
		}
	}
	run("profile use open", "", 1, "no profile open")
	env.Profiles = ""
	run("login open --no-tls --brokers "+open.Addr(), "", 2, "KAFKA_PROFILE_DIR")
}
