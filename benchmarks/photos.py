"""Sets up checks on real photographs with the requests that the editor sends, and counts false calls and escapes.

    python benchmarks/photos.py http://127.0.0.1:8080 DATA/photos TEXT_MODEL_FOLDER [cola] [cans] [rods]

It needs Pillow and a node without sign-in, on which it saves nothing. benchmarks/tools.md discusses the results.
"""

import io
import json
import sys
import urllib.request
from collections import Counter
from pathlib import Path

from PIL import Image, ImageDraw, ImageOps

# The settings with which the editor's cards start.
PRESENCE = {"brightness": {"min": 100, "max": 150}}
COUNT = {"count": {"object": "dark", "min": 1, "max": 1, "diameter_px": 40}}
GAUGE = {"object": "dark", "unit": "px", "nominal": 0, "tolerance": 0.1, "max_deviation": 0.1}
GAUGE |= {"caliper": {"pick": "first"}, "grey_outside": [0, 255]}


def attempt(image, checks, template=None, reference=None, **request):
    """Tries an image. checks maps each name to a box and a tool."""
    recipe = {
        "name": "photos",
        "budget": "1m",
        "image": {"size": image.size},
        "regions": [{"name": name, "tool": name, "box": box} for name, (box, _) in checks.items()],
        "tools": {name: tool for name, (_, tool) in checks.items()},
    } | ({"reference": reference} if reference else {})
    parts = {'"request"': json.dumps({"edited": {"yaml": json.dumps(recipe)}, **request}).encode()}
    for field, picture in ("template", template), ("image", image):
        if picture:
            picture.save(file := io.BytesIO(), "PNG", compress_level=1)
            parts[f'"{field}"; filename="part.png"'] = file.getvalue()
    head = "--boundary\r\nContent-Disposition: form-data; name={}\r\n\r\n"
    body = b"".join(head.format(name).encode() + data + b"\r\n" for name, data in parts.items()) + b"--boundary--\r\n"
    headers = {"Content-Type": "multipart/form-data; boundary=boundary"}
    with urllib.request.urlopen(urllib.request.Request(sys.argv[1] + "/v1/try", body, headers)) as response:
        return json.load(response)


def propose(image, box, tool, answers=None):
    """Returns a box with its proposed tool, or None."""
    sketch = attempt(image, {"new": (box, tool)}, propose=True)["sketches"][0]
    if answers and sketch.get("questions"):
        sketch = attempt(image, {"new": (box, tool)}, propose=True, answers=answers)["sketches"][0]
    print("   ", sketch["proposal"] or sketch["refusal"])
    if not sketch["proposal"]:
        return None
    ((kind, settings),) = tool.items()
    return box, {kind: {k: v for k, v in (settings | json.loads(sketch["proposal"])).items() if v is not None}}


def judge(image, checks, **locating):
    return attempt(image, checks, **locating)["judgement"]


def passes(result):
    return result["verdict"] == "VERDICT_PASS"


def cola(folder):
    good = [Image.open(file) for file in sorted(folder.glob("Normal/*"))]

    def report(title, checks, unseen):
        print(title)
        for kind in sorted(folder.iterdir()):
            images = unseen if kind.name == "Normal" else map(Image.open, sorted(kind.iterdir()))
            results = [judge(image, checks) for image in images]
            calls = Counter(region["name"] for result in results for region in result["regions"] if not passes(region))
            print(f"  {kind.name}: {sum(map(passes, results))} of {len(results)} pass; called by {dict(calls)}")

    if level := propose(good[0], [145, 105, 210, 190], {"gauge": GAUGE | {"measure": "width"}}):
        report("cola, the level as a dimension", {"level": level}, good[1:])
    boxes = {"level": [150, 115, 205, 160], "cap": [150, 8, 202, 45], "label": [118, 182, 236, 280]}
    checks = {name: propose(good[0], box, PRESENCE) for name, box in boxes.items()}
    report("cola, as proposed", checks, good[1:])
    checks["cap"] = propose(good[0], [163, 14, 189, 40], PRESENCE)
    report("cola, with a box within the cap", checks, good[1:])
    for image in good[::2]:
        for region in judge(image, checks)["regions"]:
            limits, seen = checks[region["name"]][1]["brightness"], region["values"][0]["number"]
            limits.update(min=min(limits["min"], seen - 4), max=max(limits["max"], seen + 4))
    report(f"cola, widened to every second good bottle: {checks}", checks, good[1::2])


def cans(folder):
    # For each can: its minute, the left and right end of its print, and the top and bottom of each line.
    drawn = [
        (18, 225, 387, 159, 195, 187, 223),
        (18, 248, 398, 152, 199, 179, 225),
        (18, 233, 383, 155, 208, 183, 232),
        (18, 234, 391, 142, 181, 169, 207),
        (18, 237, 395, 170, 211, 197, 237),
        (18, 218, 373, 161, 206, 189, 233),
        (19, 245, 395, 142, 180, 170, 207),
        (19, 225, 382, 140, 174, 168, 201),
        (17, 227, 376, 143, 178, 171, 204),
        (17, 222, 380, 164, 195, 192, 222),
        (18, 233, 388, 163, 204, 191, 230),
    ]
    images = [Image.open(file).convert("L") for file in sorted(folder.iterdir())]
    reference = {"folder": "can", "align": "rigid", "mask": [{"box": [215, 157, 387, 229]}]}

    def printed(line):
        return {"text": {"expect": line, "model_dir": sys.argv[3]}}

    for title in "a box on each can", "fixed boxes", "located by the print":
        locating = {"template": images[9], "reference": reference} if title.startswith("located") else {}
        tally = Counter()
        for image, own in zip(images, drawn, strict=True):
            _, left, right, *rows = own if title == "a box on each can" else drawn[9]
            for line, top, bottom in ("20170825", *rows[:2]), (f"36217:{own[0]}", *rows[2:]):
                box = [left, top, right, bottom]
                result = judge(image, {"line": (box, printed(line))}, **locating)
                tally[result["verdict"]] += 1
                if not passes(result):
                    print("   ", result["detail"])
                wrong = [line[:i] + "8779960138"[int(c)] + line[i + 1 :] for i, c in enumerate(line) if c != ":"]
                changed = judge(image, {f"w{i}": (box, printed(text)) for i, text in enumerate(wrong)}, **locating)
                tally.update(changed=len(wrong), escapes=sum(map(passes, changed["regions"])))
        print(f"cans, {title}: {dict(tally)}")


def rods(folder):
    # For each image: the number of holes, including those of washers, and the middle of one hole.
    counts = [4, 4, 4, 3, 3, 2, 3, 4, 3, 3, 4, 4, 3, 4, 3]
    xs = [51, 51, 45, 201, 224, 150, 212, 209, 208, 134, 100, 43, 121, 31, 208]
    ys = [200, 200, 115, 120, 84, 62, 201, 203, 212, 195, 66, 128, 75, 148, 74]
    tally = Counter()
    for file, holes, x, y in zip(sorted(folder.iterdir()), counts, xs, ys, strict=True):
        image = Image.open(file).convert("L")
        tally["diameter proposed"] += bool(
            propose(image, [x - 20, y - 24, x + 20, y + 24], {"gauge": GAUGE | {"measure": "diameter"}})
        )
        if not (check := propose(image, [0, 0, *image.size], COUNT, {"object": "holes"})):
            continue
        settings = check[1]["count"]
        tally["count proposed"] += 1
        tally["counts the holes"] += settings.get("object") == "bright" and settings["min"] == holes
        dimmed = ImageOps.mirror(image).point(lambda grey: round(0.9 * grey))
        tally["false calls"] += not passes(judge(dimmed, {"holes": check}))
        ImageDraw.Draw(image).ellipse([x - 14, y - 18, x + 14, y + 18], fill=10)
        tally["escapes"] += passes(judge(image, {"holes": check}))
    print(f"rods: {dict(tally)}")


if __name__ == "__main__":
    for product in cola, cans, rods:
        if product.__name__ in sys.argv[4:] or not sys.argv[4:]:
            product(Path(sys.argv[2]) / product.__name__)
