# SPDX-License-Identifier: Apache-2.0
"""The command ``gregor``."""

import os
import signal
import subprocess
import sys

from ._process import BUNDLED_PROGRAM


def main() -> None:
    # The variable GREGOR is not read here, because it may name this very command.
    command = [str(BUNDLED_PROGRAM), *sys.argv[1:]]
    if sys.platform == "win32":
        signal.signal(signal.SIGINT, lambda *_: None)  # The console sends Ctrl-C to the program too, which then ends by itself.
        sys.exit(subprocess.call(command))
    else:
        signal.signal(signal.SIGPIPE, signal.SIG_DFL)  # Python ignores the signal, and the program would inherit that.
        os.execv(command[0], command)


if __name__ == "__main__":
    main()
