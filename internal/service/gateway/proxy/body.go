// SPDX-License-Identifier: Apache-2.0

package proxy

import (
	"bytes"
	"encoding/json"
	"net/http"
	"reflect"
	"strings"
	"unicode/utf8"

	"gregor/internal/service/httpd"
)

// read decodes the body as decodeBody does. Without one, v stays as it is.
func (c *call) read(v any) error {
	if c.r.ContentLength == 0 {
		return nil
	}
	text, err := httpd.ReadText(c.r)
	if err != nil {
		return err
	}
	return c.decodeBody(text, v)
}

// decodeBody skips a member that v does not have, unless it seems to be misnamed. Most members are optional, so skipping
// that would write a tombstone, commit other offsets or create another topic than the sender meant.
func (c *call) decodeBody(text []byte, v any) error {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	d.DisallowUnknownFields()
	strictErr := d.Decode(v)
	if strictErr == nil && utf8.Valid(text) && len(bytes.TrimSpace(text[d.InputOffset():])) == 0 {
		return nil
	}
	// This words all other faults. If it finds none, an unknown member is the only one.
	if err := httpd.DecodeJSON(text, v); err != nil || strictErr == nil {
		return err
	}

	name, found := misnamedMember(reflect.TypeOf(v), text)
	if !found {
		return nil
	}

	status := http.StatusUnprocessableEntity
	if strings.HasPrefix(c.r.URL.Path, "/v3/") {
		status = http.StatusBadRequest
	}
	return errorf(status, "The body has the unknown field %.200q.", name)
}

// checkList counts the elements of an array before memory is taken for them.
func checkList(name string, array json.RawMessage, limit int) error {
	var elements []struct{}
	if json.Unmarshal(array, &elements) != nil || len(elements) == 0 || len(elements) > limit {
		return errorf(http.StatusUnprocessableEntity, "%s must be an array of 1 to %d objects.", name, limit)
	}
	return nil
}
