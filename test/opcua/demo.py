"""`make demo DEMO=opcua`: asyncua plays a PLC. It selects a product, and requests good, bad and unseen boards."""

import asyncio
import json
import sys

import assay_camera
from plant import LINE, Failure, Plant, check, until

from clients import FAIL, OK, PASS, READY, UNDETERMINED, UNKNOWN_RECIPE, VERDICTS, Asyncua, Bad

STATION = "aoi"
RECIPE_NUMBER = 12


def render_boards(plant):
    """Writes the recipe, and returns images of good and of bad boards."""
    plant.run("assay", "render", plant.folder, "--set=demo", "--boards=8", "--products=1", "--good=50")
    with (plant.folder / "recipes/rendered-detect.yaml").open("a") as recipe:
        recipe.write(f"number: {RECIPE_NUMBER}\n")
    labels = json.loads((plant.folder / "images/coco.json").read_text())
    defective = {annotation["image_id"] for annotation in labels["annotations"]}
    good, bad = [], []
    for image in labels["images"]:
        (bad if image["id"] in defective else good).append(plant.folder / "images" / image["file_name"])
    return good, bad


def show(call, answer):
    print(f"  {call:<32} {answer}")


async def select(plc, number, want):
    status, detail = await plc.call("SelectProduct", "", number, "LOT-7")
    show(f'SelectProduct("", {number}, "LOT-7")', f"{status}: {detail or 'the models are warm'}")
    check(status == want, f"the selection has the status {status}, want {want}")


async def ask_at_gate(plc, serial, want):
    may_pass, refusal, detail = await plc.call("MayPass", serial)
    show(f'MayPass("{serial}")', "yes" if may_pass else f"no, {refusal}: {detail}")
    check(may_pass == want, f"MayPass says {may_pass} for {serial}")


async def inspect(plc, camera, serial, image, want):
    (number,) = await plc.call("Request", serial)
    show(f'Request("{serial}")', f"armed as number {number}")
    if image:
        await asyncio.to_thread(camera.inspect, image.read_bytes(), view="top", reference="demo-p00")
    else:
        await plc.call("Withdraw", serial)
        show(f'Withdraw("{serial}")', "done")
    slot = f"Slot{number % 8}"

    async def decided():
        result, text = await plc.read(f"{slot}/Result", f"{slot}/Text")
        return result[0] == number and (result, text)

    shown, (_, slot_serial, word, _, worst, *_) = await until(f"{slot} is filled", decided)
    _, verdict, flags, defects, *_ = shown
    found = f", defects: {defects}, the worst: {worst}" if defects else ""
    show(f"read {slot}", f"number {number}, {slot_serial}: {VERDICTS[verdict]}, {word}{found}")
    check(slot_serial == serial and verdict == want, f"{serial} should be {VERDICTS[want]}")
    check(bool(flags & OK) == (want == PASS), f"{serial} has the flags {flags}")
    await ask_at_gate(plc, serial, want == PASS)
    result, _ = await plc.call("GetResult", serial)
    check(result[1:] == shown[1:], f"GetResult says {result} for {serial}, and its slot {shown}")


async def ask_without_node(plant, plc):
    plant.node.kill()
    try:
        answer = await plc.call("MayPass", "SN-1")
    except Bad as error:
        show('MayPass("SN-1")', str(error).split(":")[0])
    else:
        raise Failure(f"MayPass answers {answer} without a node")


async def main(plant):
    good, bad = render_boards(plant)
    await plant.start_node([STATION], "arming.timeout=1m")
    await plant.start_gateway()
    plc = Asyncua(plant, STATION, plant.create_key("plc"))
    await plc.connect_when_served()
    print(f"asyncua plays a PLC at {plant.url}, with SignAndEncrypt, a trusted certificate and a key.")
    print(f"Its station is {plc.object}.")

    print("\nIt selects a product that does not exist, and then the boards.")
    await select(plc, 99, UNKNOWN_RECIPE)
    await select(plc, RECIPE_NUMBER, READY)
    with assay_camera.connect(
        credential=plant.camera_credential, line=LINE, station=STATION, camera="top", recipe=""
    ) as camera:

        async def ready():
            return await plc.read("Ready") == [True]

        await until("the station is ready", ready)
        recipe, lot = await plc.read("Recipe", "Lot")
        show("read Recipe, Lot", f"{recipe}, {lot}")
        check((recipe, lot) == ("rendered-detect", "LOT-7"), "the station has another job order")
        for serial, story, image, want in [
            ("SN-1", "is good", good[0], PASS),
            ("SN-2", "has defects", bad[0], FAIL),
            ("SN-3", "is good", good[1], PASS),
            ("SN-4", "goes by unseen: the camera misses it", None, UNDETERMINED),
        ]:
            print(f"\n{serial} {story}.")
            await inspect(plc, camera, serial, image, want)
    print("\nSN-5 was never requested.")
    await ask_at_gate(plc, "SN-5", False)
    print("\nThe node is killed. Now not even a good board gets a yes.")
    await ask_without_node(plant, plc)
    await plc.close()
    print("\nEach answer was checked. Your own PLC: docs/how-to/opcua.md.")


if __name__ == "__main__":
    try:
        with Plant() as demo_plant:
            asyncio.run(main(demo_plant))
    except Failure as failure:
        sys.exit(f"demo-opcua: {failure}")
