// SPDX-License-Identifier: Apache-2.0

package s3

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gregor/internal/base/objstore"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/mockhttp"
)

var credentialID = regexp.MustCompile(`Credential=([^/]*)/`)

func signerOf(r *http.Request) string {
	if match := credentialID.FindStringSubmatch(r.Header.Get("Authorization")); match != nil {
		return match[1]
	}
	return ""
}

// mockAWS is a token service, the metadata services and a store. The id of a role's keys tells who has assumed it.
type mockAWS struct {
	network  *mockhttp.Network
	store    string
	lifetime time.Duration
	assumed  atomic.Int64
	writer   atomic.Value // the id of the keys of the last write
}

func startAWS(t *testing.T) *mockAWS {
	m := &mockAWS{network: mockhttp.New(t), lifetime: time.Hour}
	m.store = m.network.Serve(func(_ http.ResponseWriter, r *http.Request) { m.writer.Store(signerOf(r)) })
	t.Setenv("AWS_ENDPOINT_URL_STS", m.network.Serve(m.serveTokens))
	t.Setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", m.network.Serve(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"AccessKeyId": "container", "SecretAccessKey": "s", "Expiration": "2200-01-01T00:00:00Z"}`)
	}))
	t.Setenv("AWS_EC2_METADATA_SERVICE_ENDPOINT", m.network.Serve(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Aws-Ec2-Metadata-Token-Ttl-Seconds", "60")
		if !strings.HasSuffix(r.URL.Path, "/name") {
			fmt.Fprint(w, "name")
			return
		}
		fmt.Fprint(w, `{"Code": "Success", "AccessKeyId": "instance", "SecretAccessKey": "s", "Expiration": "2200-01-01T00:00:00Z"}`)
	}))
	return m
}

func (m *mockAWS) serveTokens(w http.ResponseWriter, r *http.Request) {
	role := strings.TrimPrefix(r.FormValue("RoleArn"), "arn:")
	if role == "refused" {
		w.WriteHeader(http.StatusForbidden)
		fmt.Fprint(w, "<ErrorResponse><Error><Code>AccessDenied</Code><Message>not trusted</Message></Error></ErrorResponse>")
		return
	}

	m.assumed.Add(1)
	id := role + "-by-" + cmp.Or(r.FormValue("WebIdentityToken"), signerOf(r)) + r.FormValue("ExternalId")
	fmt.Fprintf(w, `<%[1]sResponse><%[1]sResult><Credentials><AccessKeyId>%s</AccessKeyId><SecretAccessKey>s</SecretAccessKey>
		<SessionToken>t</SessionToken><Expiration>%s</Expiration></Credentials></%[1]sResult></%[1]sResponse>`,
		r.FormValue("Action"), id, time.Now().Add(m.lifetime).UTC().Format(time.RFC3339))
}

// write returns the id of the keys with which a store writes.
func (m *mockAWS) write(t *testing.T, s objstore.Store) (string, error) {
	m.writer.Store("")
	err := s.Put(t.Context(), "k", strings.NewReader("x"))
	return m.writer.Load().(string), err
}

func keysNamed(id string) string { return "aws_access_key_id=" + id + "\naws_secret_access_key=s\n" }

func TestSourcesOfKeys(t *testing.T) {
	const role, fromBase = "role_arn=arn:writer\n", "role_arn=arn:writer\nsource_profile=base\n"
	for name, c := range map[string]struct {
		config, profile string
		environment     bool
		machine         machineUse
		want            string
	}{
		"nothing":                   {want: "error: no credentials for S3"},
		"keys of a profile":         {profile: "base", want: "base"},
		"a source profile":          {config: "[default]\n" + fromBase, want: "writer-by-base"},
		"a named profile":           {config: "[profile p]\n" + fromBase + "external_id=-x\n", profile: "p", want: "writer-by-base-x"},
		"a role beside keys":        {config: "[profile base]\n" + role, profile: "base", want: "writer-by-base"},
		"its own source":            {config: "[profile base]\n" + fromBase, profile: "base", want: "writer-by-base"},
		"a web identity":            {config: "[default]\n" + role + "web_identity_token_file=TOKEN\n", want: "writer-by-pod"},
		"the instance as source":    {config: "[default]\n" + role + "credential_source=Ec2InstanceMetadata\n", want: "writer-by-instance"},
		"the container as source":   {config: "[default]\n" + role + "credential_source=EcsContainer\n", want: "writer-by-container"},
		"a file from Notepad":       {config: "\ufeff[profile base]\r\nrole_arn = arn:writer\r\n", profile: "base", want: "writer-by-base"},
		"the environment":           {config: "[default]\n" + fromBase, environment: true, want: "environment"},
		"the environment and keys":  {profile: "base", environment: true, want: "environment"},
		"the environment, no file":  {profile: "typo", environment: true, want: "environment"},
		"the environment and role":  {config: "[profile p]\n" + fromBase, profile: "p", environment: true, want: "environment"},
		"a setting and other keys":  {config: "[profile p]\n" + fromBase, profile: "p", machine: machineFirst, want: "container"},
		"the machine, no file":      {profile: "typo", machine: machineLast, want: "container"},
		"the machine by a setting":  {config: "[default]\n" + fromBase, environment: true, machine: machineFirst, want: "container"},
		"the machine and a role":    {config: "[profile p]\n" + role, profile: "p", machine: machineFirst, want: "writer-by-container"},
		"a profile without keys":    {config: "[profile p]\nregion=eu-west-1\n", profile: "p", machine: machineLast, want: "container"},
		"a role before the machine": {config: "[default]\n" + fromBase, machine: machineLast, want: "writer-by-base"},
		"the environment as source": {
			config: "[default]\n" + role + "credential_source=Environment\n", environment: true, want: "writer-by-environment",
		},
		"a session that a tool has exported": {
			config: "[profile p]\n" + fromBase + "mfa_serial=1\n", profile: "p", environment: true, want: "environment",
		},
		"a setting and the default profile": {
			config: "[default]\n" + role + "credential_source=EcsContainer\n", machine: machineFirst, want: "container",
		},
		"two roles": {
			config: "[default]\nrole_arn=arn:second\nsource_profile=p\n[profile p]\n" + fromBase, want: "second-by-writer-by-base",
		},

		"a role without a source": {config: "[default]\n" + role, want: "error: its role_arn needs source_profile"},
		"a missing profile":       {profile: "typo", want: "error: the AWS profile typo: it is neither"},
		"a missing source":        {config: "[default]\n" + role + "source_profile=typo\n", machine: machineLast, want: "error: typo"},
		"a second factor":         {config: "[default]\n" + fromBase + "mfa_serial=1\n", want: "error: MFA"},
		"a refused role": {
			config: "[default]\nrole_arn=arn:refused\nsource_profile=base\n", machine: machineLast, want: "error: assume the role arn:refused",
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := startAWS(t)
			t.Setenv("AWS_CONFIG_FILE", m.network.File(strings.Replace(c.config, "TOKEN", m.network.File("pod"), 1)))
			t.Setenv("AWS_SHARED_CREDENTIALS_FILE", m.network.File("[base]\n"+keysNamed("base")))
			t.Setenv("AWS_PROFILE", c.profile)
			if c.environment {
				t.Setenv("AWS_ACCESS_KEY_ID", "environment")
				t.Setenv("AWS_SECRET_ACCESS_KEY", "s")
			}
			temporary := t.TempDir()
			t.Setenv("TMPDIR", temporary)

			settings := settingsFor(m.store, nil)
			settings.Role, settings.RoleAsLastResort = c.machine == machineFirst, c.machine == machineLast
			var writer string
			s, err := openIn(m.network, settings)
			if err == nil {
				writer, err = m.write(t, s)
			}
			assert.Result(t, "the keys of a store", writer, err, c.want)

			if c.machine == machineLast {
				keys, err := (&Login{Client: &http.Client{Transport: &http.Transport{DialContext: m.network.Dial}}}).Retrieve(t.Context())
				assert.Result(t, "the keys of a login", keys.ID, err, c.want)
			}
			assert.Equal(t, "copies that are left", len(assert.Must(os.ReadDir(temporary))), 0)
		})
	}
}

func TestProfileIsNotSkippedInSilence(t *testing.T) {
	for _, c := range []struct {
		profile profileFacts
		from    source
		want    string
	}{
		{profileFacts{hasRole: true}, fromProfile, ""},
		{profileFacts{missing: true}, fromMachine, ""},
		{profileFacts{isNamed: true, base: fromProfile}, fromEnvironment, ""},
		{profileFacts{hasRole: true}, fromEnvironment, "AWS_ACCESS_KEY_ID"},
		{profileFacts{hasRole: true}, fromMachine, "a setting"},
		{profileFacts{isNamed: true, missing: true}, fromMachine, "neither"},
		{profileFacts{isNamed: true, unreadable: os.ErrPermission}, fromEnvironment, "permission"},
	} {
		if got := c.profile.whyUnused(c.from); (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%+v with the source %d: got %q, want %q", c.profile, c.from, got, c.want)
		}
	}
}

func TestUnreadableFileMayHaveARole(t *testing.T) {
	m := startAWS(t)
	t.Setenv("AWS_CONFIG_FILE", t.TempDir())
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", m.network.File("[default]\n"+keysNamed("base")))
	_, err := openIn(m.network, settingsFor(m.store, nil))
	assert.Result(t, "the keys beside it", "", err, "error: the AWS profile default: read")
}

func TestKeysOfAProfileAreRenewed(t *testing.T) {
	for lifetime, want := range map[time.Duration]int64{time.Hour: 1, -time.Minute: 2} {
		m := startAWS(t)
		m.lifetime = lifetime
		t.Setenv("AWS_CONFIG_FILE", m.network.File("[default]\nrole_arn=arn:writer\n"+keysNamed("base")))
		s := assert.Must(openIn(m.network, settingsFor(m.store, nil)))

		for range 2 {
			writer, err := m.write(t, s)
			assert.Result(t, "the keys", writer, err, "writer-by-base")
		}
		assert.Equal(t, fmt.Sprint("requests for keys that last ", lifetime), min(m.assumed.Load(), 2), want)
	}
}

func TestFileOfKeysMayBeReplaced(t *testing.T) {
	m := startAWS(t)
	file := m.network.File("[default]\n" + keysNamed("first"))
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", file)
	settings := settingsFor(m.store, nil)
	settings.RoleAsLastResort = true
	s := assert.Must(openIn(m.network, settings))

	for _, id := range []string{"first", "second"} {
		assert.NoError(t, os.WriteFile(file, []byte("[default]\n"+keysNamed(id)), 0o600))
		writer, err := m.write(t, s)
		assert.Result(t, "the keys", writer, err, id)
	}

	assert.NoError(t, os.WriteFile(file, []byte("[default]\n"), 0o600))
	if writer, err := m.write(t, s); !errors.Is(err, objstore.ErrCredentials) {
		t.Errorf("after the keys are gone: written by %q with %v, want %v", writer, err, objstore.ErrCredentials)
	}
}

func TestRoleOfAProfileUsesProxyAndTruststore(t *testing.T) {
	m := startAWS(t)
	sts, authority := m.network.ServeTLS(m.serveTokens)
	t.Setenv("AWS_ENDPOINT_URL_STS", sts)
	t.Setenv("AWS_CA_BUNDLE", authority)
	t.Setenv("AWS_CONFIG_FILE", m.network.File("[default]\nrole_arn=arn:writer\n"+keysNamed("base")))

	assert.NoError(t, write(t, m.network, behindProxy(m.network, "writer-by-base")))
	assert.Equal(t, "tunnels to the token service and the store", m.network.Tunnels.Load(), 2)
}
