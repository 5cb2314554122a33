// SPDX-License-Identifier: Apache-2.0

package linksource

import (
	"crypto/hmac"
	"crypto/sha256"
	"crypto/tls"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/security/certs/certstest"
	"gregor/internal/testing/assert"
)

// mockAWS answers for the metadata service and for STS in memory, so no request for keys leaves the process.
type mockAWS struct{}

func (mockAWS) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	switch {
	case strings.HasSuffix(r.URL.Path, "/api/token"), strings.HasSuffix(r.URL.Path, "/security-credentials/"):
		fmt.Fprint(w, "name")
	case strings.HasSuffix(r.URL.Path, "/security-credentials/name"):
		fmt.Fprint(w, `{"Code": "Success", "AccessKeyId": "machine", "SecretAccessKey": "secret", "Token": "t+1"}`)
	case r.URL.Host == "sts.eu-west-1.amazonaws.com" && r.FormValue("RoleArn") == "arn:reader":
		fmt.Fprint(w, `<AssumeRoleResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/"><AssumeRoleResult><Credentials>
			<AccessKeyId>reader</AccessKeyId><SecretAccessKey>secret</SecretAccessKey><SessionToken>t2</SessionToken>
			</Credentials></AssumeRoleResult></AssumeRoleResponse>`)
	default:
		w.WriteHeader(http.StatusForbidden)
	}
	return w.Result(), nil
}

// signer returns the key's id and the session token of a login that is signed with "secret", or "".
func signer(payload []byte) string {
	var fields map[string]string
	if json.Unmarshal(payload, &fields) != nil {
		return ""
	}
	query := url.Values{"Action": {"kafka-cluster:Connect"}}
	for _, name := range []string{"Algorithm", "Credential", "Date", "Expires", "Security-Token", "SignedHeaders"} {
		if value, ok := fields["x-amz-"+strings.ToLower(name)]; ok {
			query.Set("X-Amz-"+name, value)
		}
	}
	request := fmt.Appendf(nil, "GET\n/\n%s\nhost:127.0.0.1\n\nhost\n%x", query.Encode(), sha256.Sum256(nil))
	id, scope, _ := strings.Cut(fields["x-amz-credential"], "/")
	signed := fmt.Sprintf("AWS4-HMAC-SHA256\n%s\n%s\n%x", fields["x-amz-date"], scope, sha256.Sum256(request))

	key := []byte("AWS4secret")
	for _, part := range []string{scope[:8], "eu-west-1", "kafka-cluster", "aws4_request", signed} {
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte(part))
		key = mac.Sum(nil)
	}
	if fmt.Sprintf("%x", key) != fields["x-amz-signature"] {
		return ""
	}
	return strings.TrimSpace(id + " " + fields["x-amz-security-token"])
}

// serveMSK plays a broker whose cluster id tells who has logged in.
func serveMSK(c net.Conn) {
	defer c.Close()
	var user string
	for {
		var header struct {
			Size         int32
			Key, Version int16
			Correlation  uint32
			ClientLength int16
		}
		if binary.Read(c, binary.BigEndian, &header) != nil {
			return
		}
		rest := make([]byte, header.Size-10)
		if _, err := io.ReadFull(c, rest); err != nil {
			return
		}

		resp := kmsg.ResponseForKey(header.Key)
		resp.SetVersion(header.Version)
		switch resp := resp.(type) {
		case *kmsg.ApiVersionsResponse:
			resp.ApiKeys = []kmsg.ApiVersionsResponseApiKey{
				{ApiKey: 0}, {ApiKey: 3, MaxVersion: 8}, {ApiKey: 17, MaxVersion: 1}, {ApiKey: 18, MaxVersion: 3}, {ApiKey: 36},
			}
		case *kmsg.SASLAuthenticateResponse:
			user = signer(rest[header.ClientLength+4:])
			resp.SASLAuthBytes = []byte(`{"version": "2020_10_22"}`)
			if user == "" {
				resp.ErrorCode = kerr.SaslAuthenticationFailed.Code
			}
		case *kmsg.MetadataResponse:
			resp.ClusterID = &user
		case *kmsg.DescribeConfigsResponse:
			return
		}
		body := resp.AppendTo(binary.BigEndian.AppendUint32(nil, header.Correlation))
		c.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(body))), body...))
	}
}

func TestLoginToMSK(t *testing.T) {
	dir := t.TempDir()
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	t.Setenv("HOME", dir)
	t.Setenv("AWS_REGION", "eu-west-1")
	profiles := filepath.Join(dir, "credentials")
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", profiles)
	assert.NoError(t, os.WriteFile(profiles, []byte("[msk]\naws_access_key_id=profile\naws_secret_access_key=secret\n"), 0o600))

	trust, keys := certstest.New(t, "aws").Files(t, dir, "msk")
	certificates := []tls.Certificate{assert.Must(tls.LoadX509KeyPair(keys, keys))}
	listener := assert.Must(tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: certificates}))
	defer listener.Close()
	go func() {
		for c, err := listener.Accept(); err == nil; c, err = listener.Accept() {
			go serveMSK(c)
		}
	}()

	const module = "sasl.jaas.config = software.amazon.msk.auth.iam.IAMLoginModule required"
	const byOAuth = `sasl.mechanism = OAUTHBEARER
		sasl.login.callback.handler.class = software.amazon.msk.auth.iam.IAMOAuthBearerLoginCallbackHandler
		sasl.jaas.config = org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required`
	for _, c := range []struct{ secretInEnvironment, line, want string }{
		{"", module + ";", "machine t+1"},
		{"secret", "", "environment"},
		{"secret", byOAuth + ` awsProfileName="msk";`, "profile"},
		{"wrong", module + ";", "error: refuses the credentials"},
		{"secret", module + ` awsProfileName="msk";`, "profile"},
		{"secret", module + ` awsProfileName="typo";`, "error: the AWS profile typo"},
		{"", module + ` awsRoleArn="arn:reader" awsStsRegion="eu-west-1"`, "reader t2"},
		{"", module + ` awsRoleArn="arn:other";`, "error: assume the role arn:other"},
		{"", module + ` awsStsRegion="a/b";`, "error: must be a region"},
		{"", module + ` awsRoleAccessKeyId="a";`, "error: set together"},
		{"", "sasl.jaas.config=a.B required;", "error: uses the login module"},
		{"", "security.protocol=SASL_PLAINTEXT", "error: needs security.protocol=SASL_SSL"},
	} {
		t.Setenv("AWS_ACCESS_KEY_ID", "environment")
		t.Setenv("AWS_SECRET_ACCESS_KEY", c.secretInEnvironment)
		file := filepath.Join(dir, "msk.properties")
		assert.NoError(t, os.WriteFile(file, []byte(strings.Join([]string{
			"bootstrap.servers=" + listener.Addr().String(), "security.protocol = SASL_SSL", "sasl.mechanism = AWS_MSK_IAM",
			"sasl.client.callback.handler.class = software.amazon.msk.auth.iam.IAMClientCallbackHandler",
			"ssl.truststore.type=PEM", "ssl.truststore.location=" + trust, c.line,
		}, "\n")), 0o600))

		s := openFile(file, &http.Client{Transport: mockAWS{}})
		var user string
		cluster, err := s.Describe(t.Context(), nil)
		if err == nil {
			user = cluster.ID
			// The mock is a Kafka before 4.0, and fails if it is asked.
			_, err = s.GroupSettings(t.Context(), []string{"g"})
		}
		s.Close()
		assert.Result(t, "the user with "+c.line, user, err, c.want)
	}
}
