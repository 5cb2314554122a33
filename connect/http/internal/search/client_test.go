// SPDX-License-Identifier: Apache-2.0

package search

import (
	"crypto/tls"
	"encoding/base64"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"gregor/connect"
	"gregor/internal/security/certs/certstest"
)

// disturb lets a handler answer in place of the server while it returns true.
func (f *fixture) disturb(handle func(w http.ResponseWriter, r *http.Request, server http.Handler) bool, settings ...string) {
	front := f.Behind(func(w http.ResponseWriter, r *http.Request, server http.Handler) {
		if !handle(w, r, server) {
			server.ServeHTTP(w, r)
		}
	})
	front.Start()
	f.restart(append([]string{"connection.url=" + front.URL}, settings...)...)
}

func TestAnUnreadableAnswerIsRetried(t *testing.T) {
	for name, answer := range map[string]func(w http.ResponseWriter, whole string){
		"cut": func(w http.ResponseWriter, whole string) { io.WriteString(w, whole[:len(whole)/2]) },
		"broken off": func(w http.ResponseWriter, whole string) {
			w.Header().Set("Content-Length", "9999")
			io.WriteString(w, whole)
		},
		"a page":        func(w http.ResponseWriter, _ string) { io.WriteString(w, "<html>") },
		"too few items": func(w http.ResponseWriter, _ string) { io.WriteString(w, `{"items":[{"index":{"status":201}}]}`) },
		"no status":     func(w http.ResponseWriter, _ string) { io.WriteString(w, `{"items":[{},{}]}`) },
		"status 503":    func(w http.ResponseWriter, _ string) { w.WriteHeader(http.StatusServiceUnavailable) },
		"no answer":     func(http.ResponseWriter, string) { panic(http.ErrAbortHandler) },
	} {
		f := newFixture(t)
		var disturbed atomic.Bool
		f.disturb(func(w http.ResponseWriter, r *http.Request, server http.Handler) bool {
			if r.URL.Path != bulkPath || disturbed.Swap(true) {
				return false
			}
			whole := httptest.NewRecorder()
			r.Header.Del("Accept-Encoding")
			server.ServeHTTP(whole, r)
			answer(w, whole.Body.String())
			return true
		})
		if retries := f.write(f.records("a", `{}`, "b", `{}`)); retries != 1 {
			t.Errorf("%s: %d retries, want 1", name, retries)
		}
		f.expect("a={}", "b={}")
	}
}

func TestAnAnswerMayBeLong(t *testing.T) {
	f := newFixture(t)
	f.disturb(func(w http.ResponseWriter, r *http.Request, _ http.Handler) bool {
		if r.URL.Path == bulkPath {
			io.WriteString(w, strings.Repeat(" ", 2<<20)+`{"items":[{"index":{"status":201}}]}`)
		}
		return r.URL.Path == bulkPath
	})
	if retries := f.write(f.records("a", `{}`)); retries != 0 {
		t.Errorf("%d retries after an answer of 2 MiB, want none", retries)
	}
}

func TestALaterActionWaitsForAFailedOneOfItsDocument(t *testing.T) {
	f := newFixture(t, "write.method=upsert")
	var disturbed atomic.Bool
	f.disturb(func(w http.ResponseWriter, r *http.Request, _ http.Handler) bool {
		if r.URL.Path != bulkPath || disturbed.Swap(true) {
			return false
		}
		io.WriteString(w, `{"items":[{"update":{"status":503}},{"update":{"status":201}}]}`)
		return true
	})
	f.write(f.records("k", `{"v":1}`, "k", `{"v":2}`))
	f.expect(`k={"v":2}`)
}

func TestASilentNodeIsLeftForTheNext(t *testing.T) {
	f := newFixture(t)
	silent := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
	defer silent.Close()
	f.restart("connection.url="+silent.URL, "connection.timeout.ms=10", "read.timeout.ms=10", "max.retries=1")
	records := f.records("k", `{}`)
	if retries, err := f.deliver(records); retries != 1 || err == nil || !strings.Contains(err.Error(), "max.retries") {
		t.Errorf("Write ended with %v after %d retries, want the limit of 1", err, retries)
	}

	down := f.Behind(func(w http.ResponseWriter, _ *http.Request, _ http.Handler) { w.WriteHeader(http.StatusBadGateway) })
	down.Start()
	f.restart("connection.url="+down.URL+", "+strings.TrimPrefix(f.URL, "http://"), "connection.timeout.ms=", "read.timeout.ms=")
	f.write(records)
	f.expect("k={}")
}

func TestTLSAndPasswords(t *testing.T) {
	f := newFixture(t)
	dir := t.TempDir()
	trust, keys := certstest.New(t, "authority").Files(t, dir, "localhost")
	certificate, err := tls.LoadX509KeyPair(keys, keys)
	if err != nil {
		t.Fatal(err)
	}
	front := f.Behind(func(w http.ResponseWriter, r *http.Request, server http.Handler) {
		path, prefixed := strings.CutPrefix(r.URL.Path, "/prefix")
		if user, password, _ := r.BasicAuth(); user != "ada" || password != "se:cret" || !prefixed {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		r.URL.Path = path
		server.ServeHTTP(w, r)
	})
	front.TLS = &tls.Config{Certificates: []tls.Certificate{certificate}, ClientAuth: tls.RequireAnyClientCert}
	front.StartTLS()
	records := f.records("k", `{}`)
	f.restart("connection.url="+strings.Replace(front.URL, "127.0.0.1", "localhost", 1)+"/prefix/",
		"connection.username=ada", "connection.password=wrong", tlsPrefix+"ssl.keystore.location="+keys)
	if err := f.sink.Write(t.Context(), records); !errors.As(err, new(*tls.CertificateVerificationError)) {
		t.Errorf("Write without the authority: %v, want an error of the certificate", err)
	}
	f.restart(tlsPrefix + "ssl.truststore.location=" + trust)
	f.fails(records, "401", "connection.password")
	f.restart("connection.password=se:cret")
	f.write(records)
	f.expect("k={}")

	f.task.Access = connect.Access{Paths: []string{filepath.Join(dir, "other")}}
	if _, err := f.task.OpenSink(Plugin(), f.config); !errors.Is(err, connect.ErrNotAllowed) {
		t.Errorf("Open with stores outside the allowed paths: %v, want a refusal", err)
	}
}

func TestProxy(t *testing.T) {
	f := newFixture(t)
	proxy := f.Behind(func(w http.ResponseWriter, r *http.Request, server http.Handler) {
		if r.Header.Get("Proxy-Authorization") != "Basic "+base64.StdEncoding.EncodeToString([]byte("ada:secret")) {
			w.WriteHeader(http.StatusProxyAuthRequired)
			return
		}
		server.ServeHTTP(w, r)
	})
	proxy.Start()
	host, port, _ := strings.Cut(proxy.Listener.Addr().String(), ":")
	records := f.records("k", `{}`)
	f.restart("proxy.host="+host, "proxy.port="+port)
	f.fails(records, "proxy.username")
	f.restart("proxy.username=ada", "proxy.password=secret")
	f.write(records)
	f.expect("k={}")
}

func TestAUserWhoMayNotChangeMappings(t *testing.T) {
	f := newFixture(t)
	f.disturb(func(w http.ResponseWriter, r *http.Request, _ http.Handler) bool {
		forbidden := strings.HasSuffix(r.URL.Path, "/_mapping")
		if forbidden {
			w.WriteHeader(http.StatusForbidden)
		}
		return forbidden
	})
	f.write(f.records("k", structOf("n", of(connect.KindInt32), int32(1))))
	f.expect(`k={"n":1}`)
}

func TestWrongSettings(t *testing.T) {
	const stream = "data.stream.type=logs data.stream.dataset=app key.ignore=true "
	for settings, want := range map[string]string{
		"connection.url=ftp://a":        "connection.url",
		"connection.url=,":              "connection.url",
		"elastic.security.protocol=SSL": "connection.url",
		"connection.username=ada":       "connection.password",
		apiKeySetting + "=k connection.username=a connection.password=b": apiKeySetting,
		"topic.index.map=a":                             "topic.index.map",
		"topic.index.map=a:B":                           "topic.index.map",
		"topic.index.map=a:b,a:c":                       "topic.index.map",
		usageSetting + "=INDEX":                         resourceSetting,
		resourceSetting + "=a:b":                        usageSetting,
		"data.stream.dataset=app":                       "data.stream.type",
		"data.stream.timestamp.field=at":                "data.stream.timestamp.field",
		stream + "write.method=upsert":                  "write.method",
		stream + "behavior.on.null.values=delete":       "behavior.on.null.values",
		stream + "key.ignore=false":                     "key.ignore",
		stream + "data.stream.dataset=a/b":              "data.stream.dataset",
		"write.method=upsert external.version.header=v": "external.version.header",
	} {
		c := connect.Config{"connection.url": "http://localhost:9200"}
		for setting := range strings.FieldsSeq(settings) {
			name, value, _ := strings.Cut(setting, "=")
			c[name] = value
		}
		_, err := Plugin().Configure(c)
		if refusal, ok := errors.AsType[*connect.SettingError](err); !ok || refusal.Name != want {
			t.Errorf("%s: error %v, want a refusal of %s", settings, err, want)
		}
	}
}

func TestPasswordsThatCannotBeHiddenAreRefusedWithoutQuotingThem(t *testing.T) {
	for _, c := range []connect.Config{
		{"connection.url": "ada:secret@localhost:9200"},
		{"connection.url": "localhost:9200", apiKeySetting: "ApiKey secret"},
		{"connection.url": "http://ada:secret/x@localhost:9200"},
		{"connection.url": "http://ada:12/secret@localhost:9200"},
		{"connection.url": "http://localhost:9200", "proxy.host": "ada:secret@localhost"},
	} {
		if _, err := Plugin().Configure(c); err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("%v: error %v, want a refusal without the password", c, err)
		}
	}
}
