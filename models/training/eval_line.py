"""A simulated line for eval_taught.py, on which a taught model learns from its review queue.

The physical parts are split in two. One half is taught or drawn for the line, and the model is measured on the other.
The sets are small, so parts come again. Each keeps its serial, by which the node holds its images out together.
"""

import csv
import itertools
import random
import re

import numpy as np
from taught_node import node, teach, teaching_node

TAUGHT = 20
LOT = 25  # parts, of which one is defective
LEARN_AT = [90, 180, 200]  # decisions; the last step leaves room for the frames that teaching sends to review
MAX_TESTS = 150  # images of each label


def physical_parts(data, name):
    """Returns the images of each good and of each defective part, by serial."""
    if name == "tiles":
        folder = data / "magnetic_tile"
        rows = csv.DictReader((folder / "tiles.csv").read_text().splitlines())
        images = [(row["tile"], folder / row["file"], "MT_Free" not in row["file"]) for row in rows]
    else:
        images = [(p.stem, p, p.parent.name == "defect") for p in sorted(data.glob("teach/solar_mono/*/*/*"))]
    good, bad = {}, {}
    for part, path, defective in images:
        (bad if defective else good).setdefault(f"part-{part}", []).append(path)
    return {serial: of for serial, of in good.items() if serial not in bad}, bad


def split(parts, rng):
    """Returns the serials of one half, and images of the other."""
    serials = rng.sample(sorted(parts), len(parts))
    tests = [path for serial in serials[1::2] for path in parts[serial]]
    return serials[::2], rng.sample(tests, min(len(tests), MAX_TESTS))


def measure(client, good, bad):
    """Returns the figures of Client.evaluate and each image's score, from one pass."""
    answers = client.stream(good + bad)[0]
    scores = np.array([client.score(a) for a in answers])
    called = np.array([a["verdict"] != "PASS" for a in answers])
    n = len(good)
    return {
        "auroc": 50 + 50 * np.sign(scores[n:, None] - scores[:n]).mean(),
        "called": 100 * called[:n].mean(),
        "missed": 100 - 100 * called[n:].mean(),
        "n": f"{n} good, {len(bad)} bad",
        "scores": {"good": scores[:n].tolist(), "bad": scores[n:].tolist()},
    }


def review(client, bad, limit):
    """Decides the oldest frames of the queue correctly, and returns their number."""
    results = client.call(f"results?open=true&ascending=true&page_size={limit}")["results"]
    for result in results:
        kind = "BAD" if result["frame"]["serial"] in bad else "GOOD"
        decision = {"id": "line", "kind": f"DISPOSITION_KIND_JUDGED_{kind}"}
        client.call(f"results/{result['id']}/dispositions", {"operator": "eval", "dispositions": [decision]})
    return len(results)


def line(args, home, name, grade, draw):
    """name is solar or tiles. Only the review queue is decided, and each draft is released if the gate allows it."""
    rng = random.Random(draw)
    good, bad = physical_parts(args.data, name)
    good_serials, good_tests = split(good, rng)
    bad_serials, bad_tests = split(bad, rng)
    flags = [*([] if grade == "default" else [f"--grade={grade}"]), *args.flags]
    teach(home, [rng.choice(good[serial]) for serial in good_serials[:TAUGHT]], flags, backbone_dir=args.out)
    # A lot arrives at once, far faster than on a line. That must cost neither verdicts nor images.
    recipe = home / "recipes/part.yaml"
    recipe.write_text(re.sub(r"(?m)^budget:.*", "budget: 10m", recipe.read_text()))
    with node(home) as client:  # a node of its own, so that learning never sees the test images
        first = measure(client, good_tests, bad_tests)

    images = good | bad
    defects = itertools.cycle(bad_serials)
    decisions = lots = released = 0
    with teaching_node(home, args.out) as client:
        for target in LEARN_AT:
            while (decisions := decisions + review(client, bad, target - decisions)) < target:
                lots += 1
                serials = [*rng.sample(good_serials[TAUGHT:], LOT - 1), next(defects)]
                # At the same station, a part that comes again would be a copy or a retest.
                client.inspect({serial: rng.choice(images[serial]) for serial in serials}, f"lot-{lots}")
            released += client.learn()
        last = measure(client, good_tests, bad_tests)
    last["note"] = f"{lots * LOT} parts, {released} of {len(LEARN_AT)} drafts released"
    return {f"{name}, line, first version": first, f"{name}, line, after 200 decisions": last}
