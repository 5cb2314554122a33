// SPDX-License-Identifier: Apache-2.0

package javalogin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/aws"

	"gregor/internal/base/lazyregexp"
	"gregor/internal/client"
	"gregor/internal/cloudstore/s3"
	"gregor/internal/config/jaas"
)

// The names by which a Java client logs in to Amazon MSK with IAM.
const (
	iamMechanism = "AWS_MSK_IAM"
	iamModule    = "software.amazon.msk.auth.iam.IAMLoginModule"
	iamHandler   = "software.amazon.msk.auth.iam.IAMOAuthBearerLoginCallbackHandler"
)

// iam logs in by AWS_MSK_IAM, with the options of a login module.
func iam(p client.Properties, module string, web *http.Client) (sasl.Mechanism, error) {
	if !is(p, "security.protocol", "SASL_SSL") {
		return nil, errors.New(iamMechanism + " needs security.protocol=SASL_SSL, because whoever reads the login can repeat it")
	}
	login, err := iamLogin(strings.TrimSpace(p[jaasConfig]), module, web)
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
	return mechanism, nil
}

// keysError wraps nothing, so that a metadata service that is away is not taken for a broker that is.
type keysError struct{ text string }

func (e *keysError) Error() string { return e.text }

var regionName = lazyregexp.New(`^[a-z0-9-]*$`)

func iamLogin(text, module string, web *http.Client) (*s3.Login, error) {
	_, rest, found := strings.Cut(cmp.Or(text, module+" required"), module)
	if !found {
		return nil, errors.New(iamMechanism + " uses the login module " + module)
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
	case !regionName().MatchString(login.STSRegion):
		return nil, errors.New("awsStsRegion must be a region, such as eu-west-1")
	}
	return login, nil
}
