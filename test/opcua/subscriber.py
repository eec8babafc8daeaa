"""The OPC UA subscriber of `make bench BENCH=line`: subscriber.py NODE_DATA_DIR LINE/STATION

It starts a gateway, and prints "subscribed". Then it prints each slot's serial with the Unix time of its arrival, in
nanoseconds, until its standard input ends.
"""

import asyncio
import sys
import time

from plant import Plant

from clients import Asyncua


def report(text):
    if text[1]:
        print(text[1], time.time_ns(), flush=True)


async def main(plant):
    await plant.start_gateway()
    client = Asyncua(plant, "", plant.create_key("subscriber"))
    client.object = "ns=2;s=" + sys.argv[2]
    await client.connect_when_served()
    await client.subscribe(report)
    print("subscribed", flush=True)
    await asyncio.to_thread(sys.stdin.read)
    await client.close()


if __name__ == "__main__":
    with Plant(sys.argv[1]) as bench_plant:
        asyncio.run(main(bench_plant))
