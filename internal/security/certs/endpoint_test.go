// SPDX-License-Identifier: Apache-2.0

package certs

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gregor/internal/config"
	"gregor/internal/security/certs/certstest"
)

func settings(t testing.TB, properties map[string]string) config.TLS {
	t.Helper()
	s, err := config.ParseTLS(func(name string) string { return properties[name] })
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func endpoint(t testing.TB, properties map[string]string) *Endpoint {
	t.Helper()
	e, err := New(settings(t, properties))
	if err != nil {
		t.Fatal(err)
	}
	return e
}

// handshake connects a client to a server and returns the errors of both.
func handshake(t testing.TB, server, client *tls.Config) (name string, atServer, atClient error) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	done := make(chan error, 1)
	go func() {
		nc, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			done <- err
			return
		}
		defer func() { _ = nc.Close() }()
		if client == nil {
			_, err = nc.Write([]byte("\x00\x00\x00\x10\x00\x12\x00\x00"))
			_, _ = nc.Read(make([]byte, 100))
			done <- err
			return
		}
		c := tls.Client(nc, client)
		if err = c.Handshake(); err == nil {
			_, err = c.Read(make([]byte, 1)) // an alert about the client's certificate
		}
		done <- err
	}()
	nc, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	_ = nc.SetDeadline(time.Now().Add(20 * time.Second))
	s := tls.Server(nc, server)
	atServer = s.Handshake()
	if atServer == nil {
		if peers := s.ConnectionState().PeerCertificates; len(peers) > 0 {
			name = Subject(peers[0])
		}
		_, _ = s.Write([]byte{1})
	} else {
		_ = nc.(*net.TCPConn).CloseWrite()
	}
	atClient = <-done
	_ = nc.Close()
	return name, atServer, atClient
}

func TestHandshakes(t *testing.T) {
	t.Parallel()
	ca, stranger := certstest.New(t, "CA"), certstest.New(t, "CA")
	node := func(a *certstest.Authority, trust string, more map[string]string, change ...func(*x509.Certificate)) map[string]string {
		cert, key := a.Issue(t, "node", change...)
		p := map[string]string{"ssl.keystore.certificate.chain": cert, "ssl.keystore.key": key, "ssl.truststore.certificates": trust,
			"ssl.endpoint.identification.algorithm": "https", "ssl.client.auth": "required"}
		for k, v := range more {
			p[k] = v
		}
		return p
	}
	expired := func(c *x509.Certificate) { c.NotAfter = time.Now().Add(-time.Minute) }
	onlyServer := func(c *x509.Certificate) { c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth} }
	commonName := func(c *x509.Certificate) { c.DNSNames, c.Subject.CommonName = nil, "localhost" }
	good := node(ca, ca.PEM, nil)
	for _, c := range []struct {
		name               string
		server, client     map[string]string
		host               string
		atServer, atClient string // "": no error
	}{
		{"good", good, node(ca, ca.PEM, nil), "localhost", "", ""},
		{"a name that only the common name has", node(ca, ca.PEM, nil, commonName), good, "localhost", "", ""},
		{"wrong host", good, good, "other.example", "does not accept this node's certificate", "has not the name other.example; it has localhost"},
		{"wrong host, unchecked", good, node(ca, ca.PEM, map[string]string{"ssl.endpoint.identification.algorithm": ""}), "other.example", "", ""},
		{"the server's authority is unknown", node(stranger, ca.PEM, nil), good, "localhost", "does not accept this node's certificate", "no authority for the peer's certificate (CN=node, issued by CN=CA)"},
		{"the client's authority is unknown", good, node(stranger, ca.PEM, nil), "localhost", "no authority for the peer's certificate (CN=node, issued by CN=CA)", "certificate"},
		{"the client's certificate has expired", good, node(ca, ca.PEM, nil, expired), "localhost", "is valid from", "expired"},
		{"the client's certificate is for servers", good, node(ca, ca.PEM, nil, onlyServer), "localhost", "nodes need serverAuth and clientAuth", "certificate"},
		{"the client has no certificate", good, map[string]string{"ssl.truststore.certificates": ca.PEM}, "localhost", "the client has no certificate", "demands a certificate"},
		{"plain bytes", good, nil, "", "the peer does not use TLS", ""},
		{"no common version", node(ca, ca.PEM, map[string]string{"ssl.enabled.protocols": "TLSv1.3"}), node(ca, ca.PEM, map[string]string{"ssl.protocol": "TLSv1.2"}), "localhost", "supports none of ssl.enabled.protocols", "does not support the TLS version"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			var client *tls.Config
			if c.client != nil {
				client = endpoint(t, c.client).Client(c.host)
			}
			name, atServer, atClient := handshake(t, endpoint(t, c.server).Server(), client)
			for _, x := range []struct {
				where string
				err   error
				want  string
			}{{"server", atServer, c.atServer}, {"client", atClient, c.atClient}} {
				if (x.err == nil) != (x.want == "") {
					t.Errorf("%s: %v, want %q", x.where, x.err, x.want)
				} else if x.err != nil && !strings.Contains(Cause(x.err), x.want) {
					t.Errorf("%s: %q (%v), want %q", x.where, Cause(x.err), x.err, x.want)
				}
			}
			if c.atServer == "" && !strings.HasPrefix(name, "CN=") {
				t.Errorf("the client is %q", name)
			}
		})
	}
}

func TestReload(t *testing.T) {
	t.Parallel()
	ca, dir := certstest.New(t, "CA"), t.TempDir()
	store := filepath.Join(dir, "node.pem")
	at := time.Now().Add(-time.Hour)
	write := func(name string, change ...func(*x509.Certificate)) {
		t.Helper()
		cert, key := ca.Issue(t, name, change...)
		if err := os.WriteFile(store, []byte(key+cert), 0o600); err != nil {
			t.Fatal(err)
		}
		at = at.Add(time.Second) // the clock of the file system may be coarse
		if err := os.Chtimes(store, at, at); err != nil {
			t.Fatal(err)
		}
	}
	write("node")
	properties := map[string]string{"ssl.keystore.location": store, "ssl.truststore.certificates": ca.PEM}
	e := endpoint(t, properties)
	reload := func(want bool, wantErr string) {
		t.Helper()
		before := e.Server()
		s := settings(t, properties)
		checked := e.Check(s)
		changed, err := e.Reload(s)
		if changed != want || (err == nil) != (wantErr == "") ||
			(err != nil && !strings.Contains(err.Error(), wantErr)) || (checked == nil) != (err == nil) {
			t.Fatalf("changed %v, error %v, checked %v; want %v %q", changed, err, checked, want, wantErr)
		}
		if (e.Server() != before) != want {
			t.Fatal("the configuration in use")
		}
		if changed, err := e.Reload(s); changed || err != nil {
			t.Fatalf("the same files again: %v %v", changed, err)
		}
	}
	reload(false, "")
	write("node")
	reload(true, "")
	write("node", func(c *x509.Certificate) { c.DNSNames = append(c.DNSNames, "more.example") })
	reload(true, "")
	write("node")
	reload(false, "lacks the alternative name more.example")
	properties["ssl.allow.san.changes"] = "true"
	reload(true, "")
	write("other")
	reload(false, "would change from CN=node to CN=other")
	properties["ssl.allow.dn.changes"] = "true"
	reload(true, "")
	write("other", func(c *x509.Certificate) { c.NotBefore = time.Now().Add(time.Minute) })
	reload(false, "is valid from")
	if err := os.WriteFile(store, []byte("half"), 0o600); err != nil {
		t.Fatal(err)
	}
	reload(false, "neither PEM")
	write("other")
	reload(true, "")
	if left := time.Until(e.Expiry(time.Now()).At); left < 23*time.Hour || left > 24*time.Hour {
		t.Errorf("expires in %v", left)
	}
}

func TestCheckOwn(t *testing.T) {
	t.Parallel()
	ca := certstest.New(t, "CA")
	cert, key := ca.Issue(t, "node")
	p := map[string]string{"ssl.keystore.certificate.chain": cert, "ssl.keystore.key": key, "ssl.truststore.certificates": ca.PEM}
	if err := endpoint(t, p).CheckOwn(); err != nil {
		t.Error(err)
	}
	p["ssl.truststore.certificates"] = certstest.New(t, "CA").PEM
	if err := endpoint(t, p).CheckOwn(); err == nil {
		t.Error("accepted")
	}
}
