# SPDX-License-Identifier: Apache-2.0
import os

import pytest


@pytest.mark.parametrize("number", range(int(os.environ["TESTS"])))
def test_has_a_broker_of_its_own(gregor, number):
    assert gregor.produce("orders", f"order-{number}").offset == 0
