// SPDX-License-Identifier: Apache-2.0

package wire

import (
	"net"
	"reflect"
	"testing"
)

func TestIdentity(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		remote net.Addr
		host   string
	}{
		{&net.TCPAddr{IP: net.IPv4(10, 0, 0, 7), Port: 4711}, "/10.0.0.7"},
		{&net.TCPAddr{IP: net.ParseIP("fe80::1"), Port: 4711, Zone: "eth0"}, "/fe80::1%eth0"},
		{&net.UnixAddr{Name: "pipe", Net: "unix"}, "/pipe"},
		{nil, "/"},
	} {
		got, want := *identityOf(c.remote, "INNER"), (Identity{Principal: "User:ANONYMOUS", Host: c.host, Listener: "INNER"})
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%v: %+v, want %+v", c.remote, got, want)
		}
	}
}
