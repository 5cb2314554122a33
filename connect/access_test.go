// SPDX-License-Identifier: Apache-2.0

package connect

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"strings"
	"testing"
)

func TestCheckPath(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := errors.Join(os.MkdirAll("in/data", 0o700), os.MkdirAll("out/sub", 0o700)); err != nil {
		t.Fatal(err)
	}
	for link, target := range map[string]string{
		"in/exit": "../out/sub", "in/dangling": "../out/new", "in/alias": "data", "in/loop": "loop", "out/entry": "../in",
	} {
		if err := os.Symlink(target, link); err != nil {
			t.Skip("no symbolic links:", err)
		}
	}
	a := Access{Paths: []string{"in"}, Forbidden: []string{"in/data"}}
	for path, allowed := range map[string]bool{
		"in": true, "in/new/file": true, "in/data2": true, "out/entry/f": true,
		"inner": false, "in/../out": false, "in/data/f": false, "in/alias/f": false, "in/loop": false,
		"in/exit/f": false, "in/exit/../f": false, "in/dangling": false,
	} {
		if err := a.CheckPath(path); (err == nil) != allowed {
			t.Errorf("%s: %v", path, err)
		}
	}
	a.Paths = nil
	if a.CheckPath("out") != nil || !errors.Is(a.CheckPath("in/data"), ErrNotAllowed) {
		t.Error("without a list, all but the forbidden paths must be allowed")
	}
}

// The resolver and the dialer are fakes: nothing is looked up or dialled.
func TestDialRefusesLinkLocalAddresses(t *testing.T) {
	var dialled []string
	a := AccessFrom(WithAccess(t.Context(), Access{
		LinkLocal: []netip.Prefix{netip.MustParsePrefix("169.254.7.0/24")},
		Lookup: func(_ context.Context, host string) ([]netip.Addr, error) {
			local, public := netip.MustParseAddr("169.254.1.1"), netip.MustParseAddr("192.0.2.1")
			return map[string][]netip.Addr{"local.invalid": {local}, "mixed.invalid": {local, public}}[host], nil
		},
		Dial: func(_ context.Context, _, address string) (net.Conn, error) {
			dialled = append(dialled, address)
			return nil, errors.New("fake")
		},
	}))
	for address, want := range map[string]string{
		"192.0.2.1:1": "192.0.2.1:1", "169.254.7.1:1": "169.254.7.1:1", "mixed.invalid:1": "192.0.2.1:1",
		"169.254.1.1:1": "", "[::ffff:169.254.1.1]:1": "", "[fe80::1%x]:1": "", "local.invalid:1": "",
	} {
		dialled = nil
		_, err := a.DialContext(t.Context(), "tcp", address)
		if strings.Join(dialled, " ") != want || errors.Is(err, ErrNotAllowed) != (want == "") {
			t.Errorf("%s: dialled %v, %v", address, dialled, err)
		}
	}
}
