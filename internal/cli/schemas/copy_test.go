// SPDX-License-Identifier: Apache-2.0

package schemas

import (
	"context"
	"crypto/md5"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/cli/command"
	"gregor/internal/cli/profile"
	"gregor/internal/schema/registryclient"
	"gregor/internal/service/registry/registrytest"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

// testRegistry is a registry behind a filter, which gives it the habits of other registries.
type testRegistry struct {
	t       *testing.T
	url     string
	handler http.Handler

	mu     sync.Mutex
	filter func(http.ResponseWriter, *http.Request) (isAnswered bool)
	writes int
}

func newTestRegistry(t *testing.T) *testRegistry {
	r := &testRegistry{t: t, handler: registrytest.Handler()}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		r.mu.Lock()
		defer r.mu.Unlock()
		if request.Method != http.MethodGet {
			r.writes++
		}
		if r.filter == nil || !r.filter(w, request) {
			r.handler.ServeHTTP(w, request)
		}
	}))
	t.Cleanup(server.Close)
	r.url = server.URL
	return r
}

// setFilter also begins to count the writes again.
func (r *testRegistry) setFilter(filter func(http.ResponseWriter, *http.Request) bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.filter, r.writes = filter, 0
}

func (r *testRegistry) writeCount() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.writes
}

func (r *testRegistry) ask(request, body string) string {
	method, path, _ := strings.Cut(request, " ")
	w := httptest.NewRecorder()
	r.handler.ServeHTTP(w, httptest.NewRequest(method, path, strings.NewReader(body)))
	if w.Code != http.StatusOK && method != http.MethodGet {
		r.t.Fatalf("%s: %s", request, w.Body)
	}
	return strings.TrimSpace(w.Body.String())
}

func (r *testRegistry) register(subject, name, field, more string) string {
	text := fmt.Sprintf(`{"type":"record","name":%q,"fields":[{"name":"f","type":%q}]}`, name, field)
	return r.ask("POST /subjects/"+subject+"/versions", fmt.Sprintf(`{"schema":%q%s}`, text, more))
}

func (r *testRegistry) content() (all string) {
	for _, path := range []string{
		"/schemas?deleted=true&subjectPrefix=:*:", "/schemas/ids/1?fetchMaxId=true", "/config", "/config/orders", "/config/zones", "/config/:.eu:",
		"/mode", "/mode/:.eu:",
	} {
		all += r.ask("GET "+path, "") + "\n"
	}
	return all
}

// newSource has 9 versions, of which 3 are deleted, and 3 configurations. Its highest id is 8, which is permanently deleted.
func newSource(t *testing.T) *testRegistry {
	const toZone = `,"references":[{"name":"Zone","subject":"%s","version":1}]`
	r := newTestRegistry(t)
	r.register("zones", "Zone", "string", "")
	r.ask("PUT /config/orders", `{"compatibility":"NONE"}`)
	for _, kind := range []string{"int", "string", "boolean"} {
		r.register("orders", "Order", kind, "")
	}
	r.ask("DELETE /subjects/orders/versions/2", "")
	r.register("a%2Fb%20c", "Address", "Zone", fmt.Sprintf(toZone, "zones")+`,"metadata":{"properties":{"owner":"ann"}}`)
	r.register("retired-type", "Zone", "int", "")
	r.register("retired", "Retired", "Zone", fmt.Sprintf(toZone, "retired-type"))
	r.register("mistake", "Mistake", "int", "")
	for _, path := range []string{"retired", "retired-type", "mistake", "mistake?permanent=true"} {
		r.ask("DELETE /subjects/"+path, "")
	}
	r.register(":.eu:zones", "Zone", "long", "")
	r.register(":.eu:addresses", "Address", "Zone", fmt.Sprintf(toZone, "zones"))
	r.ask("PUT /config/:.eu:", `{"compatibility":"FORWARD"}`)
	r.ask("PUT /config", `{"compatibility":"FULL"}`)
	return r
}

// runCopy returns the standard output, the standard error and the error, with a slash between them.
func runCopy(ctx context.Context, profiles string, args ...string) string {
	var out, errs strings.Builder
	cmd := Command(&command.Env{Out: &out, Err: &errs, Profiles: profile.Dir(profiles)})
	cmd.SilenceErrors, cmd.SilenceUsage = true, true
	cmd.SetArgs(append([]string{"copy"}, args...))
	err := cmd.ExecuteContext(ctx)
	return fmt.Sprintf("%s/%s/%v", strings.TrimSpace(out.String()), errs.String(), err)
}

func wantCopy(t *testing.T, source, target *testRegistry, want string, flags ...string) {
	t.Helper()
	wantMatch(t, runCopy(t.Context(), "", append(flags, source.url, target.url)...), want)
	assert.Equal(t, "the writes to the source", source.writeCount(), 0)
}

func wantMatch(t *testing.T, got, want string) {
	t.Helper()
	if !regexp.MustCompile("(?s)" + want).MatchString(got) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestCopy(t *testing.T) {
	t.Parallel()
	source, target := newSource(t), newTestRegistry(t)
	wantCopy(t, source, target, "^would copy 9 versions, 3 soft deletions and 3 configurations .*<nil>$", "--dry-run")
	assert.Equal(t, "the writes of a dry run", target.writeCount(), 0)

	wantCopy(t, source, target, `"versions": 9,\s+"deletions": 3,\s+"configs": 3,\s+"unchanged": 0\s+}/.*<nil>$`, "--json")
	assert.Equal(t, "the target", target.content(), source.content())

	target.setFilter(nil)
	wantCopy(t, source, target, "^copied 0 versions, 0 soft deletions and 0 configurations .* had 9 versions/.*<nil>$")
	assert.Equal(t, "the writes of a second run", target.writeCount(), 0)

	source.register("orders", "Order", "long", "")
	source.ask("DELETE /subjects/orders/versions/1", "")
	wantCopy(t, source, target, "^copied 1 version, 1 soft deletion and 0 configurations .*<nil>$")
	assert.Equal(t, "the target after a third run", target.content(), source.content())

	wantMatch(t, target.register("fresh", "Fresh", "int", ""), `"id":10,`)
	source.register("late", "Late", "int", "")
	source.register("later", "Later", "int", "")
	target.setFilter(nil)
	wantCopy(t, source, target, "^/.*nothing was changed.* 1 conflict:\n  the id 10 is")
	wantCopy(t, source, target, `"conflicts": \[\s+"the id 10 is.*nothing was changed`, "--json", "--dry-run")
	assert.Equal(t, "the writes despite a conflict", target.writeCount(), 0)
}

// A target that refuses all writes from some point on has the state that a killed copy leaves.
func TestKilledCopyIsResumed(t *testing.T) {
	t.Parallel()
	source := newSource(t)
	const stride = 4
	for allowed := seeds.Random(t).IntN(stride); ; allowed += stride {
		target := newTestRegistry(t)
		target.setFilter(func(w http.ResponseWriter, r *http.Request) bool {
			isDead := target.writes > allowed
			if isDead {
				w.WriteHeader(http.StatusUnauthorized)
			}
			return isDead
		})
		first := runCopy(t.Context(), "", source.url, target.url)
		wasCut := target.writeCount() > allowed
		assert.Equal(t, fmt.Sprint("whether a copy with ", allowed, " writes fails"), !strings.HasSuffix(first, "<nil>"), wasCut)

		target.setFilter(nil)
		wantCopy(t, source, target, "<nil>$")
		assert.Equal(t, fmt.Sprint("the target after ", allowed, " writes and a second run"), target.content(), source.content())
		if !wasCut {
			return
		}
	}
}

func TestInterruptedCopyLeavesAWritableTargetWithSafeIDs(t *testing.T) {
	t.Parallel()
	source, target := newSource(t), newTestRegistry(t)
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	target.setFilter(func(_ http.ResponseWriter, r *http.Request) bool {
		if r.Method == http.MethodPost && strings.Contains(r.URL.Path, "orders") {
			interrupt()
		}
		return false
	})

	wantMatch(t, runCopy(ctx, "", source.url, target.url), "interrupted. The target may be incomplete")
	wantMatch(t, target.register("fresh", "Fresh", "int", ""), `"id":9,`)
}

func TestCopyFromOtherKindsOfRegistries(t *testing.T) {
	t.Parallel()
	random := seeds.Random(t)
	largestPage, limited := 1+random.IntN(4), 1+random.IntN(20)
	requests := 0
	for name, filter := range map[string]func(http.ResponseWriter, *http.Request) bool{
		"without /schemas": func(w http.ResponseWriter, r *http.Request) bool {
			if r.URL.Path == "/schemas" {
				w.WriteHeader(http.StatusNotFound)
			}
			return r.URL.Path == "/schemas"
		},
		"with small pages": func(_ http.ResponseWriter, r *http.Request) bool {
			r.URL.RawQuery = strings.Replace(r.URL.RawQuery, "limit=1000", fmt.Sprint("limit=", largestPage), 1)
			return false
		},
		"that ignores the parameters of /schemas, and all pages": func(_ http.ResponseWriter, r *http.Request) bool {
			if r.URL.Path == "/schemas" {
				r.URL.RawQuery = ""
			}
			r.URL.RawQuery, _, _ = strings.Cut(r.URL.RawQuery, "&offset")
			return false
		},
		"that limits its rate": func(w http.ResponseWriter, _ *http.Request) bool {
			requests++
			if requests%21 == limited {
				w.WriteHeader(http.StatusTooManyRequests)
			}
			return requests%21 == limited
		},
	} {
		source, target := newSource(t), newTestRegistry(t)
		source.setFilter(filter)
		wantCopy(t, source, target, "<nil>$")
		assert.Equal(t, "the copy of a registry "+name, target.content(), source.content())
	}
}

func TestCopyReadsVersionsPastTheFirstPage(t *testing.T) {
	t.Parallel()
	largestPage := 1 + seeds.Random(t).IntN(3)
	for _, c := range []struct{ hasSchemasRoute, obeysOffset bool }{{true, true}, {false, true}, {true, false}} {
		source, target := newSource(t), newTestRegistry(t)
		for _, kind := range []string{"long", "float", "double"} {
			source.register("orders", "Order", kind, "")
		}
		source.ask("DELETE /subjects/orders/versions/5", "")
		source.setFilter(func(w http.ResponseWriter, r *http.Request) bool {
			if r.URL.Path == "/schemas" && !c.hasSchemasRoute {
				w.WriteHeader(http.StatusNotFound)
				return true
			}
			if r.URL.Path != "/subjects/orders/versions" {
				return false
			}

			var numbers []int
			_ = json.Unmarshal([]byte(source.ask("GET "+r.URL.Path+"?deleted="+r.FormValue("deleted"), "")), &numbers)
			if c.obeysOffset {
				offset, _ := strconv.Atoi(r.FormValue("offset"))
				numbers = numbers[offset:]
			}
			_ = json.NewEncoder(w).Encode(numbers[:min(len(numbers), largestPage)])
			return true
		})
		wantCopy(t, source, target, "<nil>$")
		assert.Equal(t, fmt.Sprintf("the copy of a registry with %+v", c), target.content(), source.content())
	}
}

func TestCopyKeepsTheSettingsOfTheGlobalContext(t *testing.T) {
	t.Parallel()
	source, target := newTestRegistry(t), newTestRegistry(t)
	for _, subject := range []string{"orders", ":.eu:orders", ":.us:orders"} {
		source.register(subject, "Order", "int", "")
	}
	source.ask("PUT /config/:.__GLOBAL:", `{"compatibility":"FULL_TRANSITIVE","normalize":true}`)
	source.ask("PUT /config/:.us:", `{"compatibility":"BACKWARD"}`)
	source.setFilter(func(w http.ResponseWriter, r *http.Request) bool {
		answer := map[string]string{"/config": `{"compatibilityLevel":"BACKWARD"}`, "/contexts": `[".",".eu",".us"]`}[r.URL.Path]
		if answer == "" || r.FormValue("defaultToGlobal") == "true" {
			return false
		}
		_, _ = io.WriteString(w, answer)
		return true
	})

	wantCopy(t, source, target, "<nil>$")
	levels := map[string]string{"orders": "FULL_TRANSITIVE", ":.eu:orders": "FULL_TRANSITIVE", ":.us:orders": "BACKWARD"}
	for subject, level := range levels {
		wantMatch(t, target.ask("GET /config/"+subject+"?defaultToGlobal=true", ""), `"compatibilityLevel":"`+level+`".*"normalize":true`)
	}
	target.setFilter(nil)
	wantCopy(t, source, target, " 0 configurations .*<nil>$")
}

func TestRequestsWaitAsLongAsTheRegistrySays(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		status           int
		retryAfter, want string
		failsFor         time.Duration
	}{
		{429, "120", "2 requests, <nil>", 2 * time.Minute},
		{429, "3600", "1 requests, GET /config: .*429", time.Hour},
		{429, "", "requests, <nil>", 5 * time.Minute},
		{503, "", "requests, <nil>", 30 * time.Second},
		{503, "", "requests, GET /config: .*503", 2 * time.Minute},
		{403, "", "1 requests, GET /config: .*403", time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			began, requests := time.Now(), 0
			answer := roundTripFunc(func() *http.Response {
				requests++
				w := httptest.NewRecorder()
				w.Header().Set("Retry-After", c.retryAfter)
				if time.Since(began) < c.failsFor {
					w.WriteHeader(c.status)
				}
				return w.Result()
			})
			config := registryclient.Config{URLs: []string{"http://r"}, HTTP: &http.Client{Transport: answer}}
			client := assert.Must(registryclient.New(config))

			err := (&remote{client: client, progress: &progress{env: &command.Env{Err: io.Discard}}}).get(t.Context(), "/config", nil)
			wantMatch(t, fmt.Sprint(requests, " requests, ", err), `\b`+c.want)
		})
	}
}

type roundTripFunc func() *http.Response

func (f roundTripFunc) RoundTrip(*http.Request) (*http.Response, error) { return f(), nil }

func TestCopyNamesWhatTheTargetCannotTake(t *testing.T) {
	t.Parallel()
	refusing := func(status int, request string) func(http.ResponseWriter, *http.Request) bool {
		return func(w http.ResponseWriter, r *http.Request) bool {
			matches := strings.HasPrefix(r.Method+" "+r.URL.Path, request)
			if matches {
				w.WriteHeader(status)
			}
			return matches
		}
	}
	dropping := func(member string) func(http.ResponseWriter, *http.Request) bool {
		return func(_ http.ResponseWriter, r *http.Request) bool {
			var body map[string]json.RawMessage
			_ = json.NewDecoder(r.Body).Decode(&body)
			delete(body, member)
			r.Body = io.NopCloser(strings.NewReader(string(assert.Must(json.Marshal(body)))))
			return false
		}
	}

	for want, filter := range map[string]func(http.ResponseWriter, *http.Request) bool{
		"refuses the mode IMPORT for the registry.*Nothing was changed":                                           refusing(405, "PUT /mode"),
		`^copied 7 versions.*cannot take:\n  the context ".eu" with its subjects[^\n]*$`:                          refusing(404, "GET /contexts"),
		`^copied 8 versions.*version 1 of "retired" with the id 7: Unprocessable.*"retired-type": a version that`: refusing(422, "POST /subjects/retired/"),
		`cannot take:\n  the configuration of the subject "orders": Forbidden`:                                    refusing(403, "PUT /config/orders"),
		`cannot take:\n  the soft deletion of version 2 of "orders": the target has accepted`:                     refusing(200, "DELETE /subjects/orders"),
		`cannot take:\n  the metadata or rules of version 1 of "a/b c"`:                                           dropping("metadata"),
	} {
		source, target := newSource(t), newTestRegistry(t)
		target.setFilter(filter)
		wantCopy(t, source, target, want)
		assert.Equal(t, "the mode after "+want, target.ask("GET /mode", ""), `{"mode":"READWRITE"}`)
	}
}

func TestCopyDoesNotSkipAnUnreadableSubjectSilently(t *testing.T) {
	t.Parallel()
	for hidden, want := range map[string]string{
		"^/subjects/a/b":            "cannot read the source: GET /subjects/a%2Fb.*Nothing was changed",
		"^/subjects/a/b|^/schemas$": `warning: the source lists the subject "a/b" but reports no version`,
	} {
		source, target := newTestRegistry(t), newTestRegistry(t)
		source.register("a%2Fb", "A", "int", "")
		source.setFilter(func(w http.ResponseWriter, r *http.Request) bool {
			isHidden := regexp.MustCompile(hidden).MatchString(r.URL.Path)
			if isHidden {
				w.WriteHeader(http.StatusNotFound)
			}
			return isHidden
		})
		wantCopy(t, source, target, want)
	}
}

func TestCopyWarnsOfHiddenSchemas(t *testing.T) {
	t.Parallel()
	source := newSource(t)
	for refused, want := range map[string]string{
		"/schemas/ids/8": "warning: the source refuses to show the schema with the id 8,.*<nil>$",
		"none":           "0 versions//<nil>$", // An id that is permanently deleted is not a hidden one.
	} {
		source.setFilter(func(w http.ResponseWriter, r *http.Request) bool {
			if r.URL.Path == refused {
				w.WriteHeader(http.StatusForbidden)
			}
			return r.URL.Path == refused
		})
		wantCopy(t, source, newTestRegistry(t), want, "--dry-run")
	}
}

// Confluent's GUID tells an empty object from none.
func TestCopyKeepsEmptyMetadata(t *testing.T) {
	t.Parallel()
	source, target := newTestRegistry(t), newTestRegistry(t)
	source.ask("POST /subjects/a/versions", `{"schema":"\"int\""}`)
	source.setFilter(func(w http.ResponseWriter, r *http.Request) bool {
		response := httptest.NewRecorder()
		source.handler.ServeHTTP(response, r)
		w.WriteHeader(response.Code)
		_, _ = io.WriteString(w, strings.ReplaceAll(response.Body.String(), `"schema":`, `"metadata":{},"schema":`))
		return true
	})

	wantCopy(t, source, target, "<nil>$")
	wantMatch(t, target.ask(fmt.Sprintf("GET /schemas/guids/%x/ids", md5.Sum([]byte("\"int\"\x01"))), ""), `"id":1`)
}

func TestCopyWarnsOfUnknownGUIDsAndOfAChangedSource(t *testing.T) {
	t.Parallel()
	source, target := newTestRegistry(t), newTestRegistry(t)
	source.register("a", "A", "int", "")
	source.setFilter(func(w http.ResponseWriter, r *http.Request) bool {
		response := httptest.NewRecorder()
		source.handler.ServeHTTP(response, r)
		w.WriteHeader(response.Code)
		_, _ = w.Write(regexp.MustCompile(`"guid":"\w{8}`).ReplaceAll(response.Body.Bytes(), []byte(`"guid":"00000000`)))
		return true
	})
	target.setFilter(func(http.ResponseWriter, *http.Request) bool {
		source.register("b", "B", "int", "")
		return false
	})

	wantCopy(t, source, target, `got new schemas during the copy.*does not know the GUID of 1 version, such as version 1 of "a".*<nil>$`)
}

func TestCopySendsEachRegistryOnlyItsOwnCredentials(t *testing.T) {
	t.Parallel()
	source, target, dir := newTestRegistry(t), newTestRegistry(t), t.TempDir()
	file := func(name, url string) string {
		path := filepath.Join(dir, name+".properties")
		assert.NoError(t, os.WriteFile(path, fmt.Appendf(nil, "schema.registry.url=%s\nbasic.auth.user.info=%s:secret\n", url, name), 0o600))
		return path
	}
	old, fresh := file("old", source.url), file("new", target.url)
	require := func(r *testRegistry, want string) {
		r.setFilter(func(_ http.ResponseWriter, request *http.Request) bool {
			user, _, _ := request.BasicAuth()
			assert.Equal(t, "the user", user, want)
			return false
		})
	}

	for _, c := range []struct {
		args             []string
		ofSource, ofCopy string
	}{
		{[]string{"old", "new"}, "old", "new"},
		{[]string{source.url, target.url, "--source-config", old, "--client-config", fresh}, "old", "new"},
		{[]string{source.url, target.url, "--profile", "new"}, "", "new"},
		{[]string{source.url, target.url, "--client-config", old}, "old", ""},
		{[]string{source.url, "new", "--profile", "old"}, "old", "new"},
		{[]string{strings.Replace(source.url, "//", "//ann:secret@", 1), target.url}, "ann", ""},
	} {
		require(source, c.ofSource)
		require(target, c.ofCopy)
		wantMatch(t, runCopy(t.Context(), dir, c.args...), "^copied 0 versions.* from "+source.url+" to .*<nil>$")
	}

	for want, args := range map[string][]string{
		"the same registry":                  {"old", source.url + "/"},
		"selects a context":                  {source.url + "/contexts/.eu", "new"},
		"neither a URL nor a usable profile": {"missing", "new"},
		"must look like http":                {"host:8081", "new"},
		"takes no other profile":             {"old", "new", "--profile", "new"},
		"--registry does not apply":          {"old", "new", "-r", target.url},
	} {
		wantMatch(t, runCopy(t.Context(), dir, args...), want)
	}
}
