"""Each kind of check on a raw frame from a camera."""

from __future__ import annotations

import functools
import itertools
import os
import pathlib
import shutil
from typing import Any, Callable, Iterator

import cv2
import numpy as np
import scenes
import zxingcpp
from harness import ROOT, Case, Group, Node
from scenes import SIZES, Image, discs, grey, photo

ANY_BRIGHTNESS = {"brightness": {"min": 1, "max": 254}}
FORMATS = {"QRCode": "qr", "DataMatrix": "datamatrix", "Code128": "code128", "EAN13": "ean13"}  # by zxing-cpp's names


def check(
    name: str,
    frame: Callable[[], Image],
    baseline: Callable[[Image], object],
    keys: Callable[[Node], dict[str, Any]],
    pixels: str = "",
    reference: str = "",
    limits: dict[str, Any] | None = None,
) -> Case:
    """Returns the case of a recipe with the given keys. The frame is drawn only if the case runs."""
    frame = functools.cache(frame)

    def install(node: Node) -> None:
        node.add_recipe(name, image={"size": frame().shape[1::-1], **(limits or {})}, **keys(node))

    def run(node: Node) -> None:
        image = scenes.stamped(frame(), node.round)
        node.send(name, image, pixels or ("BGR8" if image.ndim == 3 else "Mono8"), reference=reference)

    return Case(name, run, lambda: baseline(frame()), install, rounds=7, compares_result=True)


def one_tool(tool: dict[str, Any], box: list[int]) -> Callable[[Node], dict[str, Any]]:
    return lambda _: {"tools": {"t": tool}, "regions": [{"name": "r", "tool": "t", "box": box}]}


def outlines(image: Image, mode: int = cv2.THRESH_OTSU) -> Any:
    return cv2.findContours(cv2.threshold(grey(image), 100, 255, mode)[1], cv2.RETR_EXTERNAL, cv2.CHAIN_APPROX_NONE)[0]


def colours(size: str) -> Iterator[Case]:
    whole = [0, 0, *SIZES[size]]
    linear = ((np.arange(256) / 255) ** 2.2).astype("f")
    green = {"hue": [80, 180], "saturation": [20, 100], "brightness": [20, 255], "max": 99.99}

    def mean_colour(image: Image) -> object:
        return [cv2.calcHist([image], [c], None, [256], [0, 256]).ravel() @ linear for c in range(3)]

    def green_area(image: Image) -> object:
        return cv2.countNonZero(cv2.inRange(cv2.cvtColor(image, cv2.COLOR_BGR2HSV), (40, 50, 20), (90, 255, 255)))

    def statistics(image: Image) -> object:
        plane = grey(image)
        return cv2.calcHist([plane], [0], None, [256], [0, 256]), cv2.meanStdDev(cv2.Laplacian(plane, cv2.CV_16S))

    spot = one_tool(ANY_BRIGHTNESS, [100, 100, 140, 140])
    limits = {"min_mean": 1, "min_contrast": 1, "min_sharpness": 1}
    yield check("nothing", lambda: photo(size), np.copy, spot)
    yield check("image-limits", lambda: photo(size), statistics, spot, limits=limits)
    yield check("brightness", lambda: grey(photo(size)), cv2.mean, one_tool(ANY_BRIGHTNESS, whole))
    colour = {"colour": {"lab": [50, 0, 0], "max_delta_e": 50}}
    yield check("colour", lambda: photo(size), mean_colour, one_tool(colour, whole))
    yield check("colour-area", lambda: photo(size), green_area, one_tool({"colour_area": green}, whole))
    ring = {"colour_area": {**green, "ring": 0.5}}
    yield check("colour-area-ring", lambda: photo(size), green_area, one_tool(ring, whole))


def counts(size: str) -> Iterator[Case]:
    whole, radius = [0, 0, *SIZES[size]], scenes.disc_radius(size)
    forty = {"min": 40, "max": 40, "min_area_px": int(2.5 * radius**2)}
    blobs = {**forty, "object": "bright"}

    def components(image: Image) -> object:
        return cv2.connectedComponentsWithStats(cv2.threshold(grey(image), 0, 255, cv2.THRESH_OTSU)[1])

    for name, keys in {
        "count": blobs,
        "count-round": {
            "object": "bright",
            "min": 40,
            "max": 40,
            "diameter_px": int(1.9 * radius),
            "circularity": [0.88, 1],
        },
        "count-shading": {**blobs, "shading_correction": True, "fill_holes": True},
        "count-tones": {**forty, "tones": [{"grey": 40}, {"grey": 221, "min_share": 0.5}]},
    }.items():
        yield check(name, lambda: grey(discs(size)), components, one_tool({"count": keys}, whole))


def gauges(size: str) -> Iterator[Case]:
    width, height = SIZES[size]
    radius, reach = int(0.4 * height), int(0.46 * height)
    box = [width // 2 - reach, height // 2 - reach, width // 2 + reach, height // 2 + reach]
    gauge = {"measure": "diameter", "caliper": {}, "unit": "px", "nominal": 2 * radius, "tolerance": 6}
    gauge |= {"object": "dark", "grey_outside": [150, 255]}

    def disc() -> Image:
        image = np.full((height, width), 220, np.uint8)
        cv2.circle(image, (width // 2, height // 2), radius, 30, -1, cv2.LINE_AA)
        return scenes.noisy(cv2.GaussianBlur(image, (0, 0), 1.2))

    def fit(image: Image) -> object:
        return cv2.fitEllipse(max(outlines(image, cv2.THRESH_BINARY_INV), key=len))

    yield check("gauge", disc, fit, one_tool({"gauge": gauge}, box))
    yield check("gauge-burr", disc, fit, one_tool({"gauge": {**gauge, "max_deviation": 3}}, box))


def straight_gauges(size: str) -> Iterator[Case]:
    """The scene is an upright pin, whose upper half is plain and whose lower half has a thread."""
    width, height = SIZES[size]
    left, right, pitch = width * 3 // 8, width * 5 // 8, height // 40
    plain = [width // 4, height // 16, width * 3 // 4, height * 7 // 16]
    threaded = [width // 4, height // 2 + 2 * pitch, width * 3 // 4, height // 2 + 18 * pitch]
    edge = {"object": "dark", "grey_outside": [150, 255]}
    pair = {
        "from": {**edge, "shape": "edge", "box": [*plain[:2], width // 2, plain[3]]},
        "to": {**edge, "shape": "edge", "box": [width // 2, *plain[1:]], "direction_deg": 180},
    }

    def pin() -> Image:
        y, x = np.ogrid[:height, :width]
        depth = (y > height // 2) * 0.25 * pitch * (1 - np.cos(2 * np.pi * ((y - height // 2) / pitch - 0.5)))
        image = np.where((x >= left + depth) & (x < right - depth), np.uint8(30), np.uint8(220))
        return scenes.noisy(cv2.GaussianBlur(image, (0, 0), 1.2))

    def gauge(name: str, box: list[int], **keys: Any) -> Case:
        def fit(image: Image) -> object:
            area = image[box[1] : box[3], box[0] : box[2]]
            return cv2.minAreaRect(max(outlines(area, cv2.THRESH_BINARY_INV), key=len))

        return check(f"gauge-{name}", pin, fit, one_tool({"gauge": {"caliper": {}, "unit": "px", **keys}}, box))

    across = {"nominal": right - left, "tolerance": 4}
    thread = {"pitch": pitch, "pitch_tolerance": 2, "max_root": right - left, "crests": 16}
    yield gauge("width", plain, measure="width", **edge, **across)
    yield gauge("thread", threaded, measure="largest_width", thread=thread, **edge, **across)
    yield gauge("position", plain, measure="position", min=0, max=width, **edge)
    yield gauge("distance", plain, measure="distance", side="ahead", **pair, **across)
    yield gauge("angle", plain, measure="angle", side="clockwise", min=-1, max=1, **pair)


def codes(size: str) -> Iterator[Case]:
    width, height = SIZES[size]
    module = max(4, width // 300)

    def code(name: str, symbology: str, text: str = "SN-0012345678", is_anywhere: bool = False, **keys: Any) -> Case:
        kind = zxingcpp.barcode_format_from_str(symbology)
        modules = np.asarray(zxingcpp.create_barcode(text, kind).to_image(add_quiet_zones=False))
        side = module // 2 if len(modules) != len(modules[0]) else module * (1 + bool(keys))
        ink = np.ones((side, side), np.uint8)
        if keys:
            ink = cv2.circle(np.zeros_like(ink), (side // 2, side // 2), side * 2 // 5, 1, -1)
            keys["module_px"] = side
        label = np.pad(220 - 190 * np.kron(modules == 0, ink), 8 * module, constant_values=220)
        area = np.s_[:, :] if is_anywhere else np.s_[40 : 40 + len(label), 40 : 40 + len(label[0])]
        box = [0, 0, width, height] if is_anywhere else [40, 40, 40 + len(label[0]), 40 + len(label)]

        def frame() -> Image:
            image = grey(photo(size))
            image[40:, 40:][: len(label), : len(label[0])] = scenes.noisy(label)
            return image

        def read(image: Image) -> object:
            return zxingcpp.read_barcodes(cv2.blur(image[area], (side, side)) if keys else image[area], kind)

        return check(f"code-{name}", frame, read, one_tool({"code": {"format": FORMATS[symbology], **keys}}, box))

    yield code("qr", "QRCode")
    yield code("qr-anywhere", "QRCode", is_anywhere=True)
    yield code("datamatrix", "DataMatrix")
    yield code("datamatrix-anywhere", "DataMatrix", is_anywhere=True)
    yield code("dotted", "DataMatrix", dotted=True)
    yield code("128", "Code128")
    yield code("ean", "EAN13", "4006381333931")


def prints(size: str) -> Iterator[Case]:
    width, height = SIZES[size]
    scale = width // 640
    model = pathlib.Path(os.environ["ASSAY_TEST_TEXT_MODEL"])

    def with_text() -> Image:
        image = np.full((height, width), 210, np.uint8)
        cv2.putText(image, "LOT 4725", (30 * scale, 70 * scale), cv2.FONT_HERSHEY_SIMPLEX, 1.2 * scale, 30, 2 * scale)
        return scenes.noisy(image)

    def recognise(image: Image) -> object:
        line = cv2.resize(
            image[30 * scale : 85 * scale, 15 * scale : 235 * scale], (192, 48), None, 0, 0, cv2.INTER_AREA
        )
        session = scenes.session(model / "inference.onnx")
        return session.run(None, {session.get_inputs()[0].name: np.tile(line / np.float32(127.5) - 1, (1, 3, 1, 1))})

    text = {"text": {"expect": "LOT 4725", "model_dir": str(model)}}
    yield check("text", with_text, recognise, one_tool(text, [scale * v for v in (15, 30, 235, 85)]))


def locators(size: str) -> Iterator[Case]:
    width, height = SIZES[size]
    orb = cv2.ORB_create(500)

    def small(image: Image) -> Image:
        return cv2.resize(grey(image), None, None, 1 / (width // 600), 1 / (width // 600), cv2.INTER_AREA)

    def correlate(image: Image) -> object:
        plane = small(image).astype("f")
        return cv2.phaseCorrelate(plane, plane.copy())

    def match(image: Image) -> object:
        descriptors = orb.detectAndCompute(small(image), None)[1]
        return cv2.BFMatcher(cv2.NORM_HAMMING).match(descriptors, descriptors)

    def locate(align: str, template: Callable[[], Image], angle: int, baseline: Any, **keys: Any) -> Case:
        def moved() -> Image:
            motion = cv2.getRotationMatrix2D((width / 2, height / 2), angle, 1) + [[0, 0, width / 120], [0, 0, 3]]
            return cv2.warpAffine(template(), motion, (width, height), borderMode=cv2.BORDER_REFLECT)

        def recipe(node: Node) -> dict[str, Any]:
            node.write(f"recipes/{align}/part.png", scenes.encode(".png", template()))
            tool = one_tool(ANY_BRIGHTNESS, [width // 2, height // 2, width // 2 + 40, height // 2 + 40])
            return {**tool(node), "reference": {"folder": align, "align": align, **keys}}

        return check(f"locate-{align}", moved, baseline, recipe, reference="part")

    mask = [{"box": [width // 10, height // 10, width * 9 // 10, height * 9 // 10]}]
    yield locate("translation", lambda: grey(photo(size, "fryum")), 0, correlate, max_shift_px=width // 25)
    yield locate("rigid", lambda: grey(photo(size, "screw")), 8, match, mask=mask)
    yield locate("silhouette", lambda: photo(size, "fryum"), 8, lambda image: [cv2.moments(c) for c in outlines(image)])


def models(size: str) -> Iterator[Case]:
    width, height = SIZES[size]
    pitch = [width // scenes.DISC_COLUMNS, height // scenes.DISC_ROWS]

    def in_cells(node: Node) -> dict[str, Any]:
        repeat = {"rows": scenes.DISC_ROWS, "columns": scenes.DISC_COLUMNS, "pitch_px": pitch}
        region = {"name": "r", "tool": "t", "box": [0, 0, *pitch], "repeat": repeat}
        return {"tools": {"t": scenes.add_empty_model(node, 128)}, "regions": [region]}

    def on_objects(node: Node) -> dict[str, Any]:
        finder = {"count": {"find_only": True, "min_area_px": int((0.33 * width / scenes.DISC_COLUMNS) ** 2)}}
        belt = {"name": "belt", "tool": "f", "box": [0, 0, width, height]}
        each = {"name": "o", "tool": "t", "each": {"of": "belt", "max": 50}}
        return {"tools": {"t": scenes.add_empty_model(node, 128), "f": finder}, "regions": [belt, each]}

    def classify_cells(bayer: Image) -> object:
        rows = np.array_split(scenes.demosaic(bayer), scenes.DISC_ROWS)
        return [scenes.classify(cell, 128) for row in rows for cell in np.array_split(row, scenes.DISC_COLUMNS, 1)]

    def classify_objects(bayer: Image) -> object:
        image = scenes.demosaic(bayer)
        boxes = map(cv2.boundingRect, outlines(image, cv2.THRESH_BINARY))
        return [scenes.classify(image[y : y + h, x : x + w], 128) for x, y, w, h in boxes]

    def detector(node: Node) -> dict[str, Any]:
        shutil.copytree(ROOT / "benchmarks/models/tiny", node.home / "models/tiny", dirs_exist_ok=True)
        return {"model": "tiny", "classes": {"*": {"reject_at": 1}}}

    def detect(image: Image) -> object:
        small = grey(cv2.resize(image, (64, 64)))[None, ..., None]
        return scenes.session(ROOT / "benchmarks/models/tiny/1/model.onnx").run(None, {"image": small})

    def detect_in_tiles(bayer: Image) -> object:
        image = scenes.demosaic(bayer)
        corners = itertools.product(range(0, height - 32, 256 - 32), range(0, width - 32, 256 - 32))
        return [detect(image[y : y + 256, x : x + 256]) for y, x in corners]

    for name, baseline, keys in (
        ("detector", lambda bayer: detect(scenes.demosaic(bayer)), detector),
        ("detector-in-tiles", detect_in_tiles, lambda n: {**detector(n), "tiling": {"size": 256, "overlap": 32}}),
        ("model", lambda bayer: scenes.classify(scenes.demosaic(bayer), 640), lambda n: scenes.add_empty_model(n, 640)),
        ("model-in-40-regions", classify_cells, in_cells),
        ("40-objects", classify_objects, on_objects),
    ):
        yield check(name, lambda: scenes.mosaic(discs(size)), baseline, keys, "BayerRG8")


def cases(size: str) -> Iterator[Case]:
    for family in (colours, counts, gauges, straight_gauges, codes, prints, locators, models):
        yield from family(size)


GROUPS = [Group("check", ("0.3MP", "5MP"), cases)]
