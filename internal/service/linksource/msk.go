// SPDX-License-Identifier: Apache-2.0

package linksource

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/aws"

	"gregor/internal/client"
	"gregor/internal/config/jaas"
	"gregor/internal/s3"
)

// The names by which a Java client logs in to Amazon MSK with IAM.
const (
	iamMechanism = "AWS_MSK_IAM"
	iamModule    = "software.amazon.msk.auth.iam.IAMLoginModule"
)

// clientOptions adds the IAM login to what every client understands. Only links have it: it lends the machine's role, so
// it must come from a file of the operator. Requests for keys are sent with web.
func clientOptions(p client.Properties, web *http.Client) ([]kgo.Opt, error) {
	is := func(name, value string) bool { return strings.EqualFold(strings.TrimSpace(p[name]), value) }
	switch {
	case is("sasl.login.callback.handler.class", "software.amazon.msk.auth.iam.IAMOAuthBearerLoginCallbackHandler") &&
		is("sasl.mechanism", "OAUTHBEARER"):
		return nil, errors.New("for MSK's IAM login, set sasl.mechanism=" + iamMechanism + " and the login module " + iamModule)
	case !is("sasl.mechanism", iamMechanism):
		return p.Options(io.Discard)
	case !is("security.protocol", "SASL_SSL"):
		return nil, errors.New(iamMechanism + " needs security.protocol=SASL_SSL, because whoever reads the login can repeat it")
	}

	p["security.protocol"] = "SSL"
	options, err := p.Options(io.Discard)
	if err != nil {
		return nil, err
	}
	login, err := iamLogin(p["sasl.jaas.config"], web)
	if err != nil {
		return nil, fmt.Errorf("sasl.jaas.config: %w", err)
	}
	mechanism := aws.ManagedStreamingIAM(func(ctx context.Context) (aws.Auth, error) {
		keys, err := login.Retrieve(ctx)
		if err != nil {
			return aws.Auth{}, &keysError{err.Error()}
		}
		return aws.Auth{AccessKey: keys.ID, SecretKey: keys.Secret, SessionToken: keys.SessionToken, UserAgent: "gregor"}, nil
	})
	return append(options, kgo.SASL(mechanism)), nil
}

// keysError wraps nothing, so that a metadata service that is away is not taken for a source that is.
type keysError struct{ text string }

func (e *keysError) Error() string { return e.text }

var regionName = regexp.MustCompile(`^[a-z0-9-]*$`)

func iamLogin(text string, web *http.Client) (*s3.Login, error) {
	_, rest, found := strings.Cut(cmp.Or(text, iamModule+" required"), iamModule)
	if !found {
		return nil, errors.New(iamMechanism + " uses the login module " + iamModule)
	}
	// The parser knows only Kafka's own modules, whose options have the same syntax.
	options, err := jaas.Parse(jaas.PlainModule + strings.TrimSuffix(rest, ";") + ";")
	if err != nil {
		return nil, err
	}

	login := &s3.Login{
		Keys: s3.Keys{
			ID: options.Text("awsRoleAccessKeyId"), Secret: options.Text("awsRoleSecretAccessKey"),
			SessionToken: options.Text("awsRoleSessionToken"),
		},
		Profile: options.Text("awsProfileName"), Role: options.Text("awsRoleArn"), SessionName: options.Text("awsRoleSessionName"),
		ExternalID: options.Text("awsRoleExternalId"), STSRegion: options.Text("awsStsRegion"), Client: web,
	}
	switch {
	case (login.Keys.ID == "") != (login.Keys.Secret == ""):
		return nil, errors.New("awsRoleAccessKeyId and awsRoleSecretAccessKey must be set together")
	case !regionName.MatchString(login.STSRegion):
		return nil, errors.New("awsStsRegion must be a region, such as eu-west-1")
	}
	return login, nil
}
