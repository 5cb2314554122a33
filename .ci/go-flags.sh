# SPDX-License-Identifier: Apache-2.0
# The flags of make and of all suites. Go shares compiled packages only between commands with the same flags.
# shellcheck shell=sh

# Without cgo the program is static, and Pebble does not compile zstd from C.
export CGO_ENABLED=0

# Compiling takes most of the time, so it leaves out what only debuggers read, and collects garbage less often.
# Tests do not inherit that GOGC. The suite lint runs go vet.
GOFLAGS=$(${GO:-go} env GOFLAGS)
case $GOFLAGS in *-trimpath*) ;; *) GOFLAGS="$GOFLAGS -trimpath" ;; esac
case $GOFLAGS in
*-gcflags*) ;;
*)
  GOFLAGS="$GOFLAGS -gcflags=all=-dwarf=false"
  # Code that mostly waits for the network or a user is compiled without inlining (-l). The last pattern that matches wins,
  # so gregor perf, produce and consume, which are in cli/records, keep their speed.
  for packages in gregor/internal/cli/... gregor/internal/service/console/... github.com/aws/... github.com/Azure/azure-sdk-for-go/...; do
    GOFLAGS="$GOFLAGS '-gcflags=$packages=-dwarf=false -l'"
  done
  unset packages
  GOFLAGS="$GOFLAGS -gcflags=gregor/internal/cli/records=-dwarf=false"
  ;;
esac
case $GOFLAGS in *-toolexec*) ;; *) GOFLAGS="$GOFLAGS '-toolexec=env GOGC=400'" ;; esac
case $GOFLAGS in *-vet=*) ;; *) GOFLAGS="$GOFLAGS -vet=off" ;; esac
export GOFLAGS
