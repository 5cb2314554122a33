# SPDX-License-Identifier: Apache-2.0
"""The steps of the test of MongoDB: mongo.py HOST:PORT prepare|change|read"""

import sys

from pymongo import MongoClient

address, step = sys.argv[1:]
shop = MongoClient(address, replicaSet="test", serverSelectionTimeoutMS=120_000).shop

if step == "prepare":
    members = [{"_id": 0, "host": address}]
    MongoClient(address, directConnection=True).admin.command("replSetInitiate", {"_id": "test", "members": members})
    shop.people.insert_many([{"_id": 1, "name": "Zoë"}, {"_id": 2, "name": "Grace"}])
elif step == "change":
    shop.people.update_one({"_id": 1}, {"$set": {"name": "Ada"}})
    shop.people.delete_one({"_id": 2})
    shop.people.insert_one({"_id": 3, "name": "Edsger"})
else:
    for person in shop["copy"].find().sort("_id"):
        print(person["_id"], person["name"])
