# SPDX-License-Identifier: Apache-2.0
"""Does for Protobuf what AvroValues.java does for Avro. The schema of a line is a file's descriptor in base64."""

import base64
import json
import sys

from google.protobuf import descriptor_pool, json_format, message_factory, timestamp_pb2, wrappers_pb2

# Python reads -0 as an integer, which has no sign. Its library refuses the text that it writes for the least float.
MISREAD = {"-0": -0.0, "-3.4028235e+38": -3.4028234663852886e38}


def number(parse):
    return lambda text: MISREAD.get(text, parse(text))


for line in sys.stdin.buffer:
    request = json.loads(line)
    pool = descriptor_pool.DescriptorPool()
    for module in timestamp_pb2, wrappers_pb2:
        pool.AddSerializedFile(module.DESCRIPTOR.serialized_pb)
    pool.AddSerializedFile(base64.b64decode(request["schema"]))
    message = message_factory.GetMessageClass(pool.FindMessageTypeByName(request["message"]))

    value = message.FromString(base64.b64decode(request["payload"]))
    document = json.loads(request["json"], parse_int=number(int), parse_float=number(float))
    of_gregor = json_format.ParseDict(document, message())
    text = json_format.MessageToJson(value, sort_keys=True)
    typed = json_format.MessageToJson(value, preserving_proto_field_name=True, use_integers_for_enums=True)
    print(json.dumps({"same": text == json_format.MessageToJson(of_gregor, sort_keys=True), "json": text, "typed": typed}))
