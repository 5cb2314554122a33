# SPDX-License-Identifier: Apache-2.0
import multiprocessing
import signal


def test_waits_to_be_killed_beside_a_fork(gregor):
    multiprocessing.get_context("fork").Process(target=signal.pause).start()
    print("ready", flush=True)
    signal.pause()
