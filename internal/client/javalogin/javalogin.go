// SPDX-License-Identifier: Apache-2.0

// Package javalogin has the logins for which a Java client loads a well-known class. They lend the machine's role, and read
// its files and environment, so they are only for properties from a file of the operator: those of links and of MirrorMaker.
package javalogin

import (
	"maps"
	"net/http"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"

	"gregor/internal/client"
	"gregor/internal/config"
	"gregor/internal/config/jaas"
)

const (
	jaasConfig   = "sasl.jaas.config"
	handlerClass = "sasl.login.callback.handler.class"

	kafkaClasses = "org.apache.kafka.common.security.oauthbearer."
	// formerHandler is the name that Kafka's own handler had from 3.1 to 3.9.
	formerHandler = kafkaClasses + "secured.OAuthBearerLoginCallbackHandler"
)

// Direct returns a client for New that uses no proxy, because the metadata services answer only their own machine.
func Direct() *http.Client {
	return &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: 5 * time.Second}
}

// New returns the logins. Requests for the keys of AWS are sent with web.
func New(web *http.Client) client.Logins {
	return func(p client.Properties) ([]kgo.Opt, error) {
		resolved := maps.Clone(p)
		if err := config.ResolveProviders(resolved); err != nil {
			return nil, err
		}
		transport, usesSASL := strings.CutPrefix(strings.ToUpper(strings.TrimSpace(resolved["security.protocol"])), "SASL_")
		if !usesSASL {
			return nil, nil
		}
		if is(resolved, handlerClass, formerHandler) {
			delete(p, handlerClass)
		}

		m, err := mechanism(resolved, web)
		if err != nil || m == nil {
			return nil, err
		}
		p["security.protocol"] = transport
		return []kgo.Opt{kgo.SASL(m)}, nil
	}
}

// mechanism returns nil for a login that is left to package client.
func mechanism(p client.Properties, web *http.Client) (sasl.Mechanism, error) {
	switch {
	case is(p, "sasl.mechanism", iamMechanism):
		return iam(p, iamModule, web)
	case !is(p, "sasl.mechanism", config.OAuthBearer):
		return nil, nil
	case is(p, handlerClass, iamHandler):
		return iam(p, jaas.OAuthModule, web) // MSK's listener for IAM takes the same keys by either mechanism.
	}

	// Package client reports a wrong login module.
	login, err := jaas.Parse(strings.TrimSuffix(strings.TrimSpace(p[jaasConfig]), ";") + ";")
	switch isValid := err == nil; {
	case isValid && is(p, handlerClass, strimziHandler):
		return strimzi(login)
	case isValid && isUnsecured(p, login):
		return unsecured(login)
	}
	return nil, nil
}

func is(p client.Properties, name, value string) bool {
	return strings.EqualFold(strings.TrimSpace(p[name]), value)
}
