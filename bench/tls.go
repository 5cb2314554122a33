// SPDX-License-Identifier: Apache-2.0

package main

import (
	"crypto/tls"
	"flag"
	"io"
	"net"
	"runtime"
	"syscall"
)

var tlsPEM = flag.String("tls-pem", "", "for the workload tlscost: a file with a private key and its certificate")

// tlsCost: raw1k and rawfetch on a plain listener and on one with TLS of the same process. The
// difference of their CPU time is compared with that of crypto/tls alone for the same bytes.
func tlsCost(b *broker, topic string) result {
	if b.secure == "" || *useTLS {
		panic("tlscost needs a broker with tls=HOST:PORT, and no -tls")
	}
	rows := func(b *broker, topic string) (produce, fetch float64) {
		const metric = "broker_cpu_s_GB"
		return rawProduce(b, topic+"-p", 1024, 1_000_000, 1)[metric], consume(b, topic+"-f", rawFetch)[metric]
	}
	plainProduce, plainFetch := rows(b, topic)
	*useTLS = true
	defer func() { *useTLS = false }()
	produce, fetch := rows(&broker{boot: b.secure, pids: b.pids}, topic+"-tls")
	r := result{}
	note := func(row string, plain, secure float64, sends bool) {
		user, total := bareTLS(sends)
		r[row+"_plain"], r[row+"_tls"], r[row+"_bare"] = plain, secure, total
		r[row+"_ratio"], r[row+"_user_ratio"] = (secure-plain)/total, (secure-plain)/user
	}
	note("produce", plainProduce, produce, false)
	note("fetch", plainFetch, fetch, true)
	return r
}

// bareTLS returns the CPU seconds in which a server of crypto/tls sends or receives a GB over loopback:
// those in user mode, and all. It has a thread of its own and a blocking socket.
func bareTLS(sends bool) (user, total float64) {
	cert, err := tls.LoadX509KeyPair(*tlsPEM, *tlsPEM)
	check(err)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(err)
	defer l.Close()
	transfer := func(c net.Conn, sends bool) {
		buf := make([]byte, 1e6)
		for range int(*gb * 1e3) {
			var err error
			if sends {
				_, err = c.Write(buf)
			} else {
				_, err = io.ReadFull(c, buf)
			}
			check(err)
		}
	}
	each(2, func(i int) {
		if i == 0 {
			c, err := tls.Dial("tcp", l.Addr().String(), anyServer)
			check(err)
			defer c.Close()
			transfer(c, !sends)
			return
		}
		c, err := l.Accept()
		check(err)
		defer c.Close()
		raw, err := c.(*net.TCPConn).SyscallConn()
		check(err)
		check(raw.Control(func(fd uintptr) { check(syscall.SetNonblock(int(fd), false)) }))
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		userBefore, totalBefore := threadCPU()
		transfer(tls.Server(c, &tls.Config{
			Certificates: []tls.Certificate{cert}, DynamicRecordSizingDisabled: true, SessionTicketsDisabled: true,
		}), sends)
		user, total = threadCPU()
		user, total = (user-userBefore) / *gb, (total-totalBefore) / *gb
	})
	return user, total
}

func threadCPU() (user, total float64) {
	const ofThread = 1 // RUSAGE_THREAD
	var r syscall.Rusage
	check(syscall.Getrusage(ofThread, &r))
	return float64(r.Utime.Nano()) / 1e9, float64(r.Utime.Nano()+r.Stime.Nano()) / 1e9
}
