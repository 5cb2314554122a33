// SPDX-License-Identifier: Apache-2.0

package proxy

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/schema/registryclient"
	"gregor/internal/service"
	"gregor/internal/service/httpd"
	"gregor/internal/testing/assert"
)

// withCode puts the error code of a response in front of its message.
func withCode(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%d %w", codeOf(err), err)
}

func TestErrorCodes(t *testing.T) {
	for _, c := range []struct {
		err          error
		code, status int
	}{
		{errNoInstance, codeNoInstance, 404},
		{httpd.Errorf(http.StatusRequestEntityTooLarge, "large"), 413, 413},
		{fmt.Errorf("t-0: %w", kerr.UnknownTopicOrPartition), codeNoTopic, 404},
		{&kadm.ShardErrors{Errs: []kadm.ShardError{{Err: kerr.GroupAuthorizationFailed}}}, codeForbidden, 403},
		{kerr.GroupIDNotFound, 404, 404},
		{kerr.SaslAuthenticationFailed, codeUnauthenticated, 401},
		{kerr.MessageTooLarge, 413, 413},
		{kerr.RebalanceInProgress, codeIllegalState, 409},
		{kerr.UnknownServerError, codeKafka, 500},
		{kerr.NotEnoughReplicas, codeRetriable, 500},
		{kerr.InvalidReplicationFactor, codeKafkaRefuses, 400},
		{service.ErrNoCredentials, codeForbidden, 403},
		{&registryclient.Error{Status: http.StatusForbidden}, codeForbidden, 403},
		{&registryclient.Error{Status: http.StatusConflict}, codeInvalidSchema, 422},
		{&registryclient.Error{Status: http.StatusUnauthorized}, codeRegistry, 408},
		{&registryclient.Error{Status: http.StatusServiceUnavailable}, codeRegistry, 408},
		{registryclient.ErrUnreachable, codeRegistry, 408},
		{context.DeadlineExceeded, codeRetriable, 500},
	} {
		got := apiErrorOf(c.err)
		assert.Equal(t, fmt.Sprintf("the code and status of %#v", c.err), [2]int{got.Code, got.status()}, [2]int{c.code, c.status})
	}
}

func TestRequestFailsOnlyIfNoRecordWasWritten(t *testing.T) {
	written, late, refused := &kgo.Record{Offset: 7}, &kgo.Record{}, &kgo.Record{}
	failed := map[*kgo.Record]error{late: errors.New("timed out"), refused: kerr.InvalidRecord}

	results, err := resultsV2([]*kgo.Record{written, late, refused}, failed)
	assert.NoError(t, err)
	assert.Equal(t, "the result of the written record", results[0], offsetV2{Partition: new(int32(0)), Offset: new(int64(7))})
	assert.Equal(t, "the result of the late record", results[1], offsetV2{ErrorCode: new(codeRetriable), Error: new("timed out")})
	assert.Equal(t, "the result of the refused record", results[2],
		offsetV2{ErrorCode: new(codeKafka), Error: new(kerr.InvalidRecord.Error())})

	_, err = resultsV2([]*kgo.Record{refused, late}, failed)
	assert.Equal(t, "the error without a written record", err, error(kerr.InvalidRecord))
}
