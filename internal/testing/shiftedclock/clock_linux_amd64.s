// SPDX-License-Identifier: Apache-2.0

//go:build years

#include "textflag.h"

// shifted is called like clock_gettime in C: DI is the clock, 0 or 1, and SI points to the seconds.
TEXT shifted<>(SB), NOSPLIT|NOFRAME, $0
	PUSHQ DI
	PUSHQ SI
	PUSHQ SI // The third word aligns the stack.
	MOVQ  ·original(SB), AX
	CALL  AX
	POPQ  SI
	POPQ  SI
	POPQ  DI

	SHLQ $4, DI
	LEAQ ·terms(SB), CX
	MOVQ 0(CX)(DI*1), DX
	MOVQ 8(CX)(DI*1), CX
	MOVQ (DX), DX
	ADDQ (CX), DX
	ADDQ DX, (SI)
	RET

// func install()
TEXT ·install(SB), NOSPLIT, $0-0
	MOVQ runtime·vdsoClockgettimeSym(SB), AX
	MOVQ AX, ·original(SB)
	LEAQ shifted<>(SB), AX
	MOVQ AX, runtime·vdsoClockgettimeSym(SB)
	RET
