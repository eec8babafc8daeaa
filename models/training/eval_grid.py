"""For eval_taught.py: a module of solar cells and a tray of castings, as mosaics of real images.

Each is judged as a whole image, and by one tool on a repeated region. A bad mosaic has one defective cell.
"""

import random

import numpy as np
from PIL import Image
from taught_node import BIN, node, teach, teach_files

CELL = 300  # px
TAUGHT, GOOD, BAD = 20, 25, 30  # mosaics
# The folder of the images, and the cells along one side.
MOSAICS = {"module": ("teach/solar_mono", 4), "tray": ("labelled/casting", 3)}
RECIPE = """name: part
budget: 1m
image: {{size: [{px}, {px}]}}
regions:
  - {{name: cell, tool: surface, box: [0, 0, {cell}, {cell}], repeat: {repeat}}}
tools:
  surface: {{model: part, classes: {{"*": {{review_at: 0.5}}}}}}
"""


def write_mosaics(folder, side, mosaics):
    """Writes a file for each list of side x side images, and returns the paths."""
    folder.mkdir()
    for i, cells in enumerate(mosaics):
        mosaic = Image.new("L", (side * CELL, side * CELL))
        for k, path in enumerate(cells):
            mosaic.paste(Image.open(path).convert("L").resize((CELL, CELL)), (k % side * CELL, k // side * CELL))
        mosaic.save(folder / f"{i:03}.png", compress_level=0)
    return sorted(folder.iterdir())


def teach_grid(home, side, flags, backbone_dir):
    """Teaches the tool of a repeated region from home/good, and returns the node's response."""
    recipe = home / "part.yaml"
    repeat = f"{{rows: {side}, columns: {side}, pitch_px: [{CELL}, {CELL}]}}"
    recipe.write_text(RECIPE.format(px=side * CELL, cell=CELL, repeat=repeat))
    return teach_files(BIN, home, "part", [f"--recipe={recipe}", *flags, home / "good"], backbone_dir)


def mosaic(args, home, name, grade, draw):
    """name is "module" or "tray", and then "whole image" or "grid". Both ways get the same mosaics."""
    product, way = name.split(", ")
    folder, side = MOSAICS[product]
    train, good, bad = (sorted((args.data / folder / p).iterdir()) for p in ("train/good", "test/good", "test/defect"))
    draws = random.Random(draw)
    taught = write_mosaics(home / "good", side, [draws.sample(train, side**2) for _ in range(TAUGHT)])
    tests = [draws.sample(good, side**2) for _ in range(GOOD + BAD)]
    places = [draws.randrange(side**2) for _ in range(BAD)]
    for cells, place, defect in zip(tests[GOOD:], places, draws.sample(bad, BAD), strict=True):
        cells[place] = defect

    if way == "grid":
        response = teach_grid(home, side, [f"--grade={grade}", *args.flags], args.out)
    else:
        response = teach(home, taught, args.flags, backbone_dir=args.out)
    warned = bool(response["report"].get("threshold_rise"))
    with node(home) as client:
        answers = client.stream(write_mosaics(home / "test", side, tests))[0]
        scores = np.array([client.score(a) for a in answers])
    if unjudged := [a for a in answers if a["verdict"] != "PASS" and not a["defects"]]:
        raise RuntimeError(f"{name}: the model did not judge {unjudged[0]}")
    called = np.array([a["verdict"] != "PASS" for a in answers])
    note = f"{called[:GOOD].sum()} flagged, {(~called[GOOD:]).sum()} missed"
    if way == "grid":
        named = sum(
            any(d["region"] == f"cell-r{place // side + 1}c{place % side + 1}" for d in a["defects"])
            for a, place in zip(answers[GOOD:], places, strict=True)
        )
        note += f", {named} in the right cell; {'warned' if warned else 'no warning'}"
    figures = {
        "auroc": 50 + 50 * np.sign(scores[GOOD:, None] - scores[:GOOD]).mean(),
        "called": 100 * called[:GOOD].mean(),
        "missed": 100 - 100 * called[GOOD:].mean(),
        "warned": warned,
        "scores": {"good": scores[:GOOD].tolist(), "bad": scores[GOOD:].tolist()},
    }
    return {name: {**figures, "n": f"{GOOD} good, {BAD} bad", "note": note}}


def unwarned_draws(rows):
    """Counts the draws in which a grid missed more than the whole image without a warning. NaN if none was measured."""
    unwarned = [
        grid["missed"] > whole["missed"] and not grid["warned"]
        for (name, _), by_draw in rows.items()
        if name.endswith(", grid")
        for draw, grid in by_draw.items()
        if (whole := rows.get((name.replace("grid", "whole image"), "default"), {}).get(draw))
    ]
    return sum(unwarned) if unwarned else np.nan
