// SPDX-License-Identifier: Apache-2.0

package streams

import "gregor/streams/internal/engine"

func innerJoiner[A, B, C any](f func(A, B) C) engine.Joiner {
	join := func(_, a, b, result ref) { *result.(*C) = f(*a.(*A), *b.(*B)) }
	return engine.InnerJoiner(typeOf[C](), join)
}

func leftJoiner[A, B, C any](f func(A, *B) C) engine.Joiner {
	join := func(_, a, b, result ref) { *result.(*C) = f(*a.(*A), optional[B](b)) }
	return engine.LeftJoiner(typeOf[C](), join)
}

func outerJoiner[A, B, C any](f func(*A, *B) C) engine.Joiner {
	join := func(_, a, b, result ref) { *result.(*C) = f(optional[A](a), optional[B](b)) }
	return engine.OuterJoiner(typeOf[C](), join)
}

func innerKeyJoiner[K, A, B, C any](f func(K, A, B) C) engine.Joiner {
	join := func(k, a, b, result ref) { *result.(*C) = f(*k.(*K), *a.(*A), *b.(*B)) }
	return engine.InnerJoiner(typeOf[C](), join)
}

func leftKeyJoiner[K, A, B, C any](f func(K, A, *B) C) engine.Joiner {
	join := func(k, a, b, result ref) { *result.(*C) = f(*k.(*K), *a.(*A), optional[B](b)) }
	return engine.LeftJoiner(typeOf[C](), join)
}

func outerKeyJoiner[K, A, B, C any](f func(K, *A, *B) C) engine.Joiner {
	join := func(k, a, b, result ref) { *result.(*C) = f(*k.(*K), optional[A](a), optional[B](b)) }
	return engine.OuterJoiner(typeOf[C](), join)
}

// optional copies a side that is present, because the program may keep the pointer.
func optional[T any](v ref) *T {
	if v == nil {
		return nil
	}
	return new(*v.(*T))
}
