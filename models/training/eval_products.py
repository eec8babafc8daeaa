"""The sets `products`, `altered` and `share` of eval_taught.py: real products, taught from good images.

These sets measure the locator and the model together. An image whose part is not located, or is refused for its shape,
counts as flagged and gets the highest score.
"""

import hashlib
import itertools
import random
import re
import resource

import numpy as np
from eval_alterations import ALTERATIONS, LOOSE, write_altered
from taught_node import node, teach, use_only_graph

GOOD = 20
OTHERS = ["toys", "casting", "cookies", "commutator", "ballscrew", "solar"]
HIGHEST_SCORE = 1.0
FLAGGED_SHARE = 0.1
# The percentage of escapes at FLAGGED_SHARE by commit 8a6d9277, which took the whole images: the mean of LOOSE.
LOOSE_ESCAPES_BEFORE = 37.2
# The baseline of image AUROC, as the mean of the first three draws. See "Selected patches" in benchmarks/taught.md.
BASELINE = dict(zip(LOOSE + OTHERS, [90.2, 97.6, 96.3, 99.3, 98.3, 96.0, 93.8, 80.2, 95.9], strict=True))
# The percentage of all bad test images that the baseline passes.
BASELINE_ESCAPES = 100 * 154 / 1452
# The share of the images with each drawn defect that the baseline flags.
BASELINE_DRAWN = {"pale flash": 203 / 219, "a thread": 210 / 219}


def without_copies(tests, training):
    """Leaves out the test images that are also training images. The commutators have some."""
    known = {hashlib.sha256(p.read_bytes()).digest() for p in training}
    return [p for p in tests if hashlib.sha256(p.read_bytes()).digest() not in known]


def product(data, name):
    """Returns the good training images, the good test images and the bad ones."""
    if name != "tiles":
        folder = data / "teach" / {"solar": "solar_mono"}.get(name, name)
        train, *test = (sorted((folder / part).iterdir()) for part in ("train/good", "test/good", "test/defect"))
        return train, *(without_copies(images, train) for images in test)
    folder = data / "magnetic_tile"
    train, test = (
        sorted(folder / line for line in (folder / f).read_text().split()) for f in ("train.txt", "test.txt")
    )
    return train, [p for p in test if "MT_Free" in p.parts], [p for p in test if "MT_Free" not in p.parts]


def cpu_seconds_of_children():
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def teach_product(args, home, grade, images, *flags):
    """Teaches a model. Returns its alignment, the CPU time of the teaching node, and whether it has an int8 graph."""
    start = cpu_seconds_of_children()
    teach(home, images, [f"--grade={grade}", *flags, *args.flags], backbone_dir=args.out)
    seconds = cpu_seconds_of_children() - start
    recipe = home / "recipes/part.yaml"
    # A long budget keeps frames from being late on a busy machine.
    recipe.write_text(re.sub(r"(?m)^budget:.*", "budget: 60s", recipe.read_text()))
    align = re.search(r"\balign: (\w+)", recipe.read_text())
    # A node would choose the int8 graph too, but only after it has loaded and timed both graphs.
    has_int8 = use_only_graph(home, "model.int8.onnx")
    return {"align": align[1] if align else "none", "teach_seconds": seconds, "int8": has_int8}


def judge(client, images):
    """Returns each image's score, which images were flagged, and the reason for each image that was not located."""
    scores, unlocated = [], {}
    answers = client.stream(images, accepted=(0, 3))[0]  # status 3 says that a frame was refused
    for image, answer in zip(images, answers, strict=True):
        if answer["source"] == "model":
            scores.append(client.score(answer))
        elif answer["reason"] in ("ALIGNMENT", "DEFECT"):
            scores.append(HIGHEST_SCORE)
            unlocated[image.name] = answer["detail"]
        else:
            raise RuntimeError(f"{image} was not judged: {answer}")
    is_flagged = [a["verdict"] != "PASS" for a in answers]
    return {"scores": scores, "flagged": sum(is_flagged), "is_flagged": is_flagged, "unlocated": unlocated}


def judge_altered(client, home, name, draw, good, of_good):
    """Judges each alteration of a product's good images. of_good is what judge returned for the unaltered images.

    A draw takes every third image, so that three draws alter each image once.
    """
    third = np.s_[draw % 3 :: 3]
    unaltered = sum(of_good["is_flagged"][third])
    return {
        label: {**judge(client, write_altered(alter, good[third], home / label, draw)), "unaltered": unaltered}
        for label, (alter, products) in ALTERATIONS.items()
        if name in products
    }


def escapes_at_share(good, bad):
    """Returns the percentage of the bad scores that pass if at most FLAGGED_SHARE of the good scores are flagged."""
    highest_passed = sorted(good)[-1 - int(FLAGGED_SHARE * len(good))]
    return 100 * np.mean(np.array(bad) <= highest_passed)


def from_good(args, home, row, grade, draw):
    """Teaches a product from 20 random good images, and judges all of its test images and their alterations."""
    name = row.split(",")[0]
    train, good, bad = product(args.data, name)
    taught = teach_product(args, home, grade, random.Random(draw).sample(train, GOOD))
    with node(home) as client:
        of_good, of_bad = judge(client, good), judge(client, bad)
        altered = judge_altered(client, home, name, draw, good, of_good)
    figures = {
        "auroc": 100 * np.mean((1 + np.sign(np.subtract.outer(of_bad["scores"], of_good["scores"]))) / 2),
        "called": 100 * of_good["flagged"] / len(good),
        "missed": 100 - 100 * of_bad["flagged"] / len(bad),
        "escapes": escapes_at_share(of_good["scores"], of_bad["scores"]),
        "located": 0 if taught["align"] == "none" else 100 - 100 * len(of_good["unlocated"]) / len(good),
        "n": f"{len(good)} good, {len(bad)} bad",
    }
    return {row: {**figures, **taught, "good": of_good, "bad": of_bad, "altered": altered}}


def stated_share(args, home, name, grade, _):
    """Teaches a product from all of its good images for a review share of 10 %, and judges its good test images."""
    train, good, _ = product(args.data, name.split(",")[0])
    taught = teach_product(args, home, grade, train, "--review-share=10%")
    with node(home) as client:
        of_good = judge(client, good)
    note = f"{taught['align']}, {len(of_good['unlocated'])} not located, {taught['teach_seconds']:.0f} s of CPU time"
    figures = {"called": 100 * of_good["flagged"] / len(good), "n": f"{len(good)} good", "note": note}
    return {name: {**figures, **taught, "good": of_good}}


def print_locating(rows):
    """Prints the figures of the set `products` that the main table has no columns for."""
    print("\n| product | alignment | good, not located | bad, not located | escapes at 10 % flagged, % |")
    print("|---" * 5 + "|")
    for name in LOOSE + OTHERS:
        if draws := rows.get((name, "fine"), {}).values():
            counts = [
                f"{sum(len(d[label]['unlocated']) for d in draws)} of {sum(len(d[label]['scores']) for d in draws)}"
                for label in ("good", "bad")
            ]
            escapes = np.mean([d["escapes"] for d in draws])
            print(f"| {name} | {', '.join(d['align'] for d in draws)} | {' | '.join(counts)} | {escapes:.1f} |")


def count_altered(rows, grade, label):
    """Returns three counts for each product of an alteration: its images, those flagged, and those flagged unaltered.

    The counts are NaN for a product that was not measured.
    """
    counts = []
    for name in ALTERATIONS[label][1]:
        draws = rows.get((name if grade == "fine" else f"{name}, altered", grade), {})
        judged = [d["altered"][label] for d in draws.values()]
        counts.append(np.sum([[len(j["scores"]), j["flagged"], j["unaltered"]] for j in judged] or [[np.nan] * 3], 0))
    return np.array(counts)


def print_altered(rows):
    print("\n| alteration | grade | images | flagged, % | flagged unaltered, % | flagged, by product |")
    print("|---" * 6 + "|")
    for grade, (label, (_, products)) in itertools.product(["fine", "standard"], ALTERATIONS.items()):
        counts = count_altered(rows, grade, label)
        if np.isnan(counts).any():
            continue
        images, flagged, unaltered = counts.sum(0)
        shares = f"{100 * flagged / images:.1f} | {100 * unaltered / images:.1f}"
        each = ", ".join(f"{name} {of[1]} of {of[0]}" for name, of in zip(products, counts, strict=True))
        print(f"| {label} | {grade} | {images} | {shares} | {each} |")


def alteration_bars(rows):
    images, flagged, _ = count_altered(rows, "fine", "another hue").sum(0)
    yield "another hue: flagged, %", 100 * flagged / images, ">=", 75
    for label, limit in {"20 % less light": 5, "warmer light": 5, "ten chips": 10, "near the border": 10}.items():
        images, flagged, unaltered = count_altered(rows, "fine", label).sum(0)
        yield f"{label}: rise of false calls, points", 100 * (flagged - unaltered) / images, "<=", limit
    for label, share in BASELINE_DRAWN.items():
        images, flagged, _ = count_altered(rows, "fine", label).sum(0)
        yield f"{label}: flagged minus baseline, points", 100 * (flagged / images - share), ">=", 0


def pooled_escapes(rows):
    """Returns the percentage of the bad test images that the set `products` passed, or NaN if a product is missing."""
    if any((name, "fine") not in rows for name in BASELINE):
        return np.nan
    judged = [d["bad"] for name in BASELINE for d in rows[name, "fine"].values()]
    return 100 - 100 * sum(j["flagged"] for j in judged) / sum(len(j["scores"]) for j in judged)


def pooled_share(rows):
    """Returns the percentage of the good test images that the set `share` flagged, or NaN if a product is missing."""
    judged = [d["good"] for name in LOOSE for d in rows.get((f"{name}, all good", "fine"), {}).values()]
    if len(judged) < len(LOOSE):
        return np.nan
    return 100 * sum(j["flagged"] for j in judged) / sum(len(j["scores"]) for j in judged)


def product_bars(rows, mean):
    """Returns the name, value, sign and limit of each bar. mean(names, grade, key) averages a figure over the draws."""
    gains = {p: mean([p], "fine") - auroc for p, auroc in BASELINE.items()}
    return [
        ("nine products, fine: AUROC minus baseline", np.mean(list(gains.values())), ">=", -0.3),
        *((f"{p}, fine: AUROC minus baseline", gain, ">=", -2) for p, gain in gains.items()),
        ("loose parts: AUROC minus baseline", np.mean([gains[p] for p in LOOSE]), ">=", 0),
        ("other products: AUROC minus baseline", np.mean([gains[p] for p in OTHERS]), ">=", -0.5),
        ("nine products, fine: escapes minus baseline, points", pooled_escapes(rows) - BASELINE_ESCAPES, "<=", 2),
        *alteration_bars(rows),
        ("nine products, fine: models with an int8 graph, %", 100 * mean(BASELINE, "fine", "int8"), ">=", 100),
        *((f"{p}: good images located, %", mean([p], "fine", "located"), ">=", 97) for p in LOOSE),
        ("loose parts: escapes over before", mean(LOOSE, "fine", "escapes") / LOOSE_ESCAPES_BEFORE, "<=", 0.7),
        ("all good images, a share of 10 %: flagged, %", pooled_share(rows), ">=", 6),
        ("all good images, a share of 10 %: flagged, %", pooled_share(rows), "<=", 14),
    ]
