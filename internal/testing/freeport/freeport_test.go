// SPDX-License-Identifier: Apache-2.0

package freeport

import (
	"net"
	"net/netip"
	"os"
	"os/exec"
	"sync"
	"testing"
)

func TestAddressIsFreeWhileChildProcessesStart(t *testing.T) {
	var children sync.WaitGroup
	t.Cleanup(children.Wait)
	for range 4 {
		children.Go(func() { startChildren(t) })
	}
	// More addresses would reach into those of other packages' tests.
	for range each {
		addr, err := Addr()
		if err != nil {
			t.Fatal(err)
		}
		listener, err := net.Listen("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		if err := listener.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// startChildren runs one child process after another until the test ends.
func startChildren(t *testing.T) {
	for t.Context().Err() == nil {
		if err := exec.Command(os.Args[0], "-test.run=^$").Run(); err != nil {
			t.Error(err)
			return
		}
	}
}

func TestAnotherProcessCannotTakeAGivenPort(t *testing.T) {
	addr, err := Addr()
	if err != nil {
		t.Fatal(err)
	}

	var other reservations
	if other.reserve(int64(netip.MustParseAddrPort(addr).Port())) {
		t.Errorf("the block of %s is reserved twice", addr)
	}
}

func TestALaterProcessBeginsAtAnotherPort(t *testing.T) {
	first := map[int64]int{}
	for pid := os.Getpid(); pid < os.Getpid()+number; pid++ {
		port := nthPort(pid, 1)
		if earlier, isTaken := first[port]; isTaken {
			t.Fatalf("the processes %d and %d both begin at port %d", earlier, pid, port)
		}
		first[port] = pid
	}
}
