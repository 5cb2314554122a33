// SPDX-License-Identifier: Apache-2.0

// Command articles reads RSS and Atom feeds, cleanses their articles, drops duplicates and
// recommends the rest to readers. The result of each stage is a topic.
//
//	go run ./examples/articles
//	go run ./examples/articles -reader me=go,release news.rss https://example.org/feed.atom
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/examples/internal/demo"
	"gregor/streams"
)

type pipeline struct {
	feeds   []string
	readers map[string][]string // their terms
	every   time.Duration
}

func main() {
	p := &pipeline{readers: map[string][]string{}}
	flag.DurationVar(&p.every, "every", 15*time.Minute, "how often to read the feeds; 0 is once")
	flag.Func("reader", "`NAME=TERM,TERM`: a reader who follows these tags or words of titles; may be repeated", func(s string) error {
		name, terms, _ := strings.Cut(s, "=")
		if name == "" || terms == "" {
			return errors.New("want NAME=TERM,TERM")
		}
		p.readers[name] = append(p.readers[name], strings.Split(strings.ToLower(terms), ",")...)
		return nil
	})
	demo.Main(func(ctx context.Context, e *demo.Env) error {
		p.feeds = flag.Args()
		return p.run(ctx, e)
	})
}

func (p *pipeline) run(ctx context.Context, e *demo.Env) error {
	if len(p.feeds) == 0 {
		p.feeds = sampleFeeds
	}
	if len(p.readers) == 0 {
		p.readers = map[string][]string{"ada": {"energy", "ferry"}, "ben": {"food", "bicycle"}}
	}
	results := []string{"articles-clean", "articles-failed", "articles-unique", "recommendations"}
	if err := e.CreateTopics(ctx, 2, nil, append(results, "articles", "interests")...); err != nil {
		return err
	}
	for reader, terms := range p.readers {
		fmt.Fprintf(e.Out, "%s follows %s\n", reader, strings.Join(terms, ", "))
		for _, term := range terms {
			if err := e.SendJSON(ctx, "interests", oneLine(term), Interest{reader}); err != nil {
				return err
			}
		}
	}
	fmt.Fprintln(e.Out, "Ctrl-C stops.")
	return demo.Together(ctx,
		func(ctx context.Context) error { return p.crawl(ctx, e) },
		func(ctx context.Context) error {
			return streams.Run(ctx, topology(), streams.Config{
				Brokers: e.Brokers, Dir: e.Dir, DeadLetter: "articles-failed", ExactlyOnce: true,
			})
		},
		func(ctx context.Context) error {
			return e.Follow(ctx, func(records []*kgo.Record) error {
				for _, r := range records {
					show(e.Out, r)
				}
				return nil
			}, results...)
		})
}

// crawl sends all articles of all feeds, again and again: the topology drops the duplicates.
func (p *pipeline) crawl(ctx context.Context, e *demo.Env) error {
	for tick := time.Tick(p.every); ; {
		for _, source := range p.feeds {
			articles, err := fetch(ctx, source)
			if err != nil {
				fmt.Fprintf(e.Out, "Skipped %s: %v\n", source, err)
				continue
			}
			fmt.Fprintf(e.Out, "%-16s %d from %s\n", "articles", len(articles), source)
			for _, a := range articles {
				if err := e.SendJSON(ctx, "articles", source, a); errors.Is(err, kerr.MessageTooLarge) {
					fmt.Fprintf(e.Out, "Skipped %q: %v\n", a.Link, err)
				} else if err != nil {
					return err
				}
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick:
		}
	}
}

func show(out io.Writer, r *kgo.Record) {
	var a Article
	var picks Picks
	text := fmt.Sprintf("%.60q", r.Value)
	if json.Unmarshal(r.Value, &a) == nil {
		text = oneLine(a.Title)
	} else if json.Unmarshal(r.Value, &picks) == nil {
		text = "for " + string(r.Key)
		for _, p := range picks {
			text += fmt.Sprintf("\n%18s %s (%s) %s", "-", p.Title, p.Term, p.Link)
		}
	}
	for _, h := range r.Headers {
		if h.Key == "__streams.errors.message" {
			text += ": " + string(h.Value)
		}
	}
	fmt.Fprintf(out, "%-16s %s\n", r.Topic, text)
}
