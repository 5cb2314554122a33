# SPDX-License-Identifier: Apache-2.0
import os
import subprocess


def run_tests(brokers):
    subprocess.run([os.environ["ROUND_TRIP"], brokers], check=True)


# The lines of the guide go here.
