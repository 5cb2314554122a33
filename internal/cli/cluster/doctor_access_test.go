// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"strings"
	"testing"
)

func TestAccessFinding(t *testing.T) {
	t.Parallel()
	for addr, want := range map[string]bool{
		"localhost:9092": false, "127.0.0.1:9092": false, "[::1]:9092": false, "10.0.0.1:9092": true, "kafka-1.example:9092": true,
	} {
		if isRemote(addr) != want {
			t.Errorf("%s: remote %v", addr, !want)
		}
	}
	for operations, want := range map[int32]bool{-1 << 31: false, 0: false, 1 << 8: false, 1<<7 | 1<<8: true} {
		if mayAlter(operations) != want {
			t.Errorf("%b: may alter %v", operations, !want)
		}
	}
}

func TestDoctorFindsExposedServices(t *testing.T) {
	t.Parallel()
	got := exposedServices(`# TYPE gregor_http_listener_exposed gauge
gregor_http_listener_exposed{lacks="login",listener="http://0.0.0.0:8083",service="connect"} 1
gregor_http_listener_exposed{lacks="tls",listener="http://[::]:8081",service="registry"} 1`)
	if len(got) != 2 || !strings.Contains(got[0].Found, ":8083 may use it") || !strings.Contains(got[1].Found, ":8081 unencrypted") {
		t.Error(got)
	}
}
