// SPDX-License-Identifier: Apache-2.0

package secret

import (
	"context"
	"log/slog"
)

// Logger returns a logger that hides the secrets in messages and attributes.
func (s Set) Logger(log *slog.Logger) *slog.Logger { return slog.New(handler{log.Handler(), s}) }

type handler struct {
	slog.Handler
	secrets Set
}

func (h handler) Handle(ctx context.Context, r slog.Record) error {
	clean := slog.NewRecord(r.Time, r.Level, h.secrets.Hide(r.Message), r.PC)
	for attr := range r.Attrs {
		clean.AddAttrs(h.hide(attr)...)
	}
	return h.Handler.Handle(ctx, clean)
}

func (h handler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return handler{h.Handler.WithAttrs(h.hide(attrs...)), h.secrets}
}

func (h handler) WithGroup(name string) slog.Handler {
	return handler{h.Handler.WithGroup(name), h.secrets}
}

func (h handler) hide(attrs ...slog.Attr) []slog.Attr {
	clean := make([]slog.Attr, len(attrs))
	for i, attr := range attrs {
		switch value := attr.Value.Resolve(); value.Kind() {
		case slog.KindGroup:
			attr.Value = slog.GroupValue(h.hide(value.Group()...)...)
		case slog.KindString, slog.KindAny:
			attr.Value = slog.StringValue(h.secrets.Hide(value.String()))
		}
		clean[i] = attr
	}
	return clean
}
