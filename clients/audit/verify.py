"""Checks an export of Assay's audit log without Assay, and prints its head: python3 verify.py audit.jsonl

An entry's hash is the SHA-256 of its other fields, each as a netstring of UTF-8 bytes.
"""

import hashlib
import json
import sys

FIELDS = "seq id at node actor role from action subject before after detail reason override count prev"

seq = 0
head = ""
with open(sys.argv[1], "rb") as export:
    for seq, line in enumerate(export, 1):
        entry = json.loads(line)
        texts = [entry[f] if isinstance(entry[f], str) else json.dumps(entry[f]) for f in FIELDS.split()]
        digest = hashlib.sha256(b"".join(b"%d:%s," % (len(t.encode()), t.encode()) for t in texts)).hexdigest()
        if (entry["seq"], entry["prev"], entry["hash"]) != (seq, head, digest):
            sys.exit(f"entry {seq} is not intact")
        head = digest
print(f"{seq}:{head}")
