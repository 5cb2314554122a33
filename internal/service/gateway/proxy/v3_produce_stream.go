// SPDX-License-Identifier: Apache-2.0

package proxy

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"sync"
	"time"

	"gregor/internal/base/textfile"
	"gregor/internal/service/httpd"
)

const (
	streamIdle = 5 * time.Minute
	// streamBatchBytes are read ahead while the records before them are written.
	streamBatchBytes = 1 << 20
	// keptBufferBytes is the largest record whose buffer a stream keeps. Otherwise an idle stream would hold its largest record's.
	keptBufferBytes = 64 << 10
)

// produceV3 serves a body of one record, or of records one after another, with a report for each.
func produceV3(c *call) (any, error) {
	if c.r.ContentLength < 0 || c.r.ContentLength > int64(c.maxBytes) {
		c.produceStream(c.unlimited)
		return written{}, nil
	}
	body, err := httpd.ReadText(c.r)
	if err != nil {
		return nil, err
	}
	first := json.NewDecoder(bytes.NewReader(body))
	if first.Decode(new(json.RawMessage)) == nil && first.More() {
		c.produceStream(bytes.NewReader(body))
		return written{}, nil
	}
	r := c.produceAll([]json.RawMessage{body})[0]
	c.status = (&apiError{Code: r.Code}).status()
	return r, nil
}

// produceStream writes one batch at a time. A second goroutine reads the next.
func (c *call) produceStream(body io.Reader) {
	control := http.NewResponseController(c.w)
	// This fails only for HTTP/2, which is always full duplex.
	_ = control.EnableFullDuplex()
	c.w.Header().Set("Content-Type", "application/json")
	// The connection cannot be reused, because the body may be left unread.
	c.w.Header().Set("Connection", "close")
	ctx, cancel := c.lasting()
	q, forget := newRecordQueue(), httpd.Streaming(c.r)
	var readers sync.WaitGroup
	defer func() {
		cancel()
		readers.Wait()
		// net/http reads the rest of the body: closing with unread bytes could discard the last reports.
		_ = control.SetReadDeadline(time.Now().Add(time.Second))
	}()
	readers.Go(func() { q.end(readRecordsV3(&idleReader{ctx, body, control}, c.maxBytes, q)) })
	readers.Go(func() {
		<-ctx.Done()
		q.end(errorf(codeRetriable, "The gateway stops, or the login has ended; the records after the last report were not written."))
		_ = control.SetReadDeadline(time.Now())
	})
	for {
		texts, bodyBytes, ended := q.take()
		reports := c.produceAll(texts)
		if ended != nil && !errors.Is(ended, io.EOF) {
			reports = append(reports, failure(ended))
		}
		if _, err := c.w.Write(reportLines(reports)); err != nil || ended != nil {
			return
		}
		forget(bodyBytes)
		// The error is ignored, because a client that has gone ends ctx.
		_ = control.Flush()
	}
}

func reportLines(reports []report) []byte {
	var lines bytes.Buffer
	e := json.NewEncoder(&lines)
	for i := range reports {
		// A report has only numbers, strings and a checked time, so this cannot fail.
		_ = e.Encode(&reports[i])
	}
	return lines.Bytes()
}

// readRecordsV3 returns io.EOF at the end of the body.
func readRecordsV3(body io.Reader, maxBytes int, q *recordQueue) error {
	counted := &countingReader{Reader: body}
	limited := &io.LimitedReader{R: textfile.NewReader(counted)}
	var rest io.Reader = limited
	for d := json.NewDecoder(rest); ; {
		limited.N = int64(maxBytes)
		var text json.RawMessage
		switch err := d.Decode(&text); {
		case (err != nil && limited.N == 0) || len(text) > maxBytes:
			return errorf(http.StatusRequestEntityTooLarge, "A record is larger than %d bytes.", maxBytes)
		case err != nil && !errors.Is(err, io.EOF):
			return httpd.BodyError(err)
		case err != nil || !q.put(text, counted.bytes):
			return io.EOF
		}
		counted.bytes = 0

		if len(text) > keptBufferBytes {
			ahead, _ := io.ReadAll(d.Buffered()) // It reads from memory.
			rest = io.MultiReader(bytes.NewReader(ahead), rest)
			d = json.NewDecoder(rest)
		}
	}
}

type countingReader struct {
	io.Reader
	bytes int64
}

func (r *countingReader) Read(b []byte) (int, error) {
	n, err := r.Reader.Read(b)
	r.bytes += int64(n)
	return n, err
}

// idleReader replaces the server's time limit for a body by one for each read.
type idleReader struct {
	ctx     context.Context
	body    io.Reader
	control *http.ResponseController
}

func (r *idleReader) Read(b []byte) (int, error) {
	_ = r.control.SetReadDeadline(time.Now().Add(streamIdle))
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	return r.body.Read(b)
}

// recordQueue collects the next batch of a stream.
//
// One goroutine calls put and one calls take; any may call end, and the first reason stays. changed.L guards
// the fields. The queue holds at most one batch, which bounds the memory of a stream.
type recordQueue struct {
	changed *sync.Cond
	texts   []json.RawMessage
	bytes   int
	// bodyBytes is how much of the body was read for texts, which may have another encoding and spaces between them.
	bodyBytes int64
	ended     error
}

func newRecordQueue() *recordQueue { return &recordQueue{changed: sync.NewCond(new(sync.Mutex))} }

// put waits for room. It returns false after end.
func (q *recordQueue) put(text json.RawMessage, bodyBytes int64) bool {
	q.changed.L.Lock()
	defer q.changed.L.Unlock()
	for q.ended == nil && (len(q.texts) == maxBatch || q.bytes >= streamBatchBytes) {
		q.changed.Wait()
	}
	q.texts = append(q.texts, text)
	q.bytes += len(text)
	q.bodyBytes += bodyBytes
	q.changed.Broadcast()
	return q.ended == nil
}

func (q *recordQueue) end(why error) {
	q.changed.L.Lock()
	defer q.changed.L.Unlock()
	if q.ended == nil {
		q.ended = why
	}
	q.changed.Broadcast()
}

// take waits for records. With the last ones it returns why there are no more.
func (q *recordQueue) take() (texts []json.RawMessage, bodyBytes int64, ended error) {
	q.changed.L.Lock()
	defer q.changed.L.Unlock()
	for q.ended == nil && len(q.texts) == 0 {
		q.changed.Wait()
	}
	texts, q.texts, q.bytes = q.texts, nil, 0
	bodyBytes, q.bodyBytes = q.bodyBytes, 0
	q.changed.Broadcast()
	return texts, bodyBytes, q.ended
}
