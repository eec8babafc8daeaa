"""Alters photographs of good parts for eval_products.py: another colour, another light, a dirty belt, or flash.

An alteration takes an image (H x W x 3, BGR, uint8), the mask of its part (H x W, 0 or 1) and a random generator, and
returns the new image. The mask comes from a plain threshold, so that it does not depend on the locator under test.
"""

import cv2
import numpy as np

COLOURED = ["capsule", "fryum", "cookies", "toys"]
LOOSE = ["screw", "capsule", "fryum"]  # these parts lie loose or small in the frame
HUE_DEGREES = 40
BORDER_GAP = 15  # px
CHIP_SIZE = 0.02  # of the part's length
# The least and the greatest distance of a chip or a stain from the part, as shares of the part's length.
DIRT_GAP = 0.03
DIRT_REACH = 0.3


def part_mask(image):
    """Returns the largest blob that differs from the colour of the image's border. Its holes stay open."""
    smooth = cv2.blur(image, (5, 5))
    belt = np.median(np.vstack([smooth[0], smooth[-1], smooth[:, 0], smooth[:, -1]]), 0)
    difference = np.abs(smooth - belt.astype(np.int16)).max(2).astype(np.uint8)
    _, labels, stats, _ = cv2.connectedComponentsWithStats(cv2.threshold(difference, 0, 1, cv2.THRESH_OTSU)[1])
    return np.uint8(labels == 1 + stats[1:, cv2.CC_STAT_AREA].argmax())


def filled(part):
    outlines, _ = cv2.findContours(part, cv2.RETR_EXTERNAL, cv2.CHAIN_APPROX_SIMPLE)
    return cv2.fillPoly(part.copy(), outlines, 1)


def length(part):
    return max(cv2.minAreaRect(cv2.findNonZero(part))[1])


def places_beside(part, radius, count, rng):
    """Returns random centres (y, x) of discs beside the part. The radius is in px."""
    distance = cv2.distanceTransform(1 - filled(part), cv2.DIST_L2, 3)
    gap = (distance - radius) / length(part)
    return rng.choice(np.argwhere((gap > DIRT_GAP) & (gap < DIRT_REACH)), count)


def turn_hue(image, part, rng):
    """Turns the part's hue in CIELAB, in a random direction. The lightness and the belt stay as they are."""
    lab = cv2.cvtColor(np.float32(image) / 255, cv2.COLOR_BGR2Lab)
    chroma = (lab[..., 1] + 1j * lab[..., 2]) * np.exp(1j * np.radians(rng.choice([-HUE_DEGREES, HUE_DEGREES])))
    lab[..., 1], lab[..., 2] = chroma.real, chroma.imag
    weight = cv2.blur(np.float32(part), (3, 3))[..., None]
    return weight * 255 * cv2.cvtColor(lab, cv2.COLOR_Lab2BGR) + (1 - weight) * image


def dim_light(image, *_):
    return image * 0.8


def warm_light(image, *_):
    return image * [0.96, 1, 1.04]


def scatter_chips(image, part, rng):
    """Scatters ten chips of the part's colour beside the part."""
    image = image.copy()
    colour = cv2.mean(image, part)
    size = CHIP_SIZE * length(part)
    for y, x in places_beside(part, size, 10, rng):
        corners = x + 1j * y + np.exp(2j * np.pi * np.arange(7) / 7) * rng.uniform(0.35, 0.65, 7) * size
        cv2.fillPoly(image, [np.int32(np.c_[corners.real, corners.imag])], colour, cv2.LINE_AA)
    return image


def move_to_border(image, part, _):
    """Shifts the scene until the part lies BORDER_GAP from the top. The belt is mirrored into the empty strip."""
    _, top, _, height = cv2.boundingRect(part)
    if top + height >= len(image) - BORDER_GAP:
        return image  # the part already lies that near the bottom, and leaves no belt to mirror
    shift = max(top - BORDER_GAP, 0)
    belt = image[(top + height + len(image)) // 2 :]
    return np.vstack([image[shift:], cv2.copyMakeBorder(belt, 0, shift, 0, 0, cv2.BORDER_REFLECT)[len(belt) :]])


def draw_wear_lines(image, part, rng):
    """Darkens five lines of 2 px along the belt by 15 %. The lines pass beneath the part, so they may touch it."""
    wear = np.zeros(part.shape, np.float32)
    for y in rng.integers(len(image), size=5):
        wear[y : y + 2] = 0.15
    return image * (1 - cv2.GaussianBlur(wear, (0, 0), 0.7) * (1 - filled(part)))[..., None]


def draw_stains(image, part, rng):
    """Darkens three soft discs beside the part by 20 %. Each has a tenth of the part's length as its diameter."""
    stains = np.zeros(part.shape, np.float32)
    radius = round(0.05 * length(part))
    for y, x in places_beside(part, radius, 3, rng):
        cv2.circle(stains, (int(x), int(y)), radius, 0.2, cv2.FILLED)
    return image * (1 - cv2.GaussianBlur(stains, (0, 0), radius / 5))[..., None]


def without_shadow(image, part):
    """Shrinks the mask to what sharp edges enclose. The mask of a screw includes its soft shadow, and material that
    is drawn at the shadow's rim would not touch the screw.
    """
    edges = cv2.Canny(cv2.GaussianBlur(image, (0, 0), 1), 15, 50) & cv2.dilate(part, np.ones((5, 5)))
    disc = cv2.getStructuringElement(cv2.MORPH_ELLIPSE, (25, 25))
    return part & cv2.erode(filled(cv2.dilate(edges, disc)), disc)


def point_on_outline(part, rng):
    """Returns a random point of the outline and the direction away from the part's centre, as complex numbers."""
    outline = max(cv2.findContours(part, cv2.RETR_EXTERNAL, cv2.CHAIN_APPROX_NONE)[0], key=len)[:, 0] @ [1, 1j]
    point = rng.choice(outline)
    return point, np.exp(1j * np.angle(point - outline.mean()))


def pixel(point):
    return round(point.real), round(point.imag)


def add_material(image, part, opacity):
    """Lays material of the part's mean colour over the belt. opacity (H x W, uint8) is 255 for opaque material."""
    weight = (cv2.GaussianBlur(opacity, (0, 0), 0.7) / 255 * (1 - filled(part)))[..., None]
    return image * (1 - weight) + cv2.mean(image, part)[:3] * weight


def draw_flash(image, part, rng):
    """Adds a defect: a disc of 25 % opacity, which sticks out by 5 % of the part's length."""
    part = without_shadow(image, part)
    centre = pixel(point_on_outline(part, rng)[0])
    return add_material(image, part, cv2.circle(0 * part, centre, round(0.05 * length(part)), 64, cv2.FILLED))


def draw_thread(image, part, rng):
    """Adds a defect: a thread of 1 px, which is 15 % as long as the part."""
    part = without_shadow(image, part)
    start, outwards = point_on_outline(part, rng)
    end = start + 0.15 * length(part) * outwards
    return add_material(image, part, cv2.line(0 * part, pixel(start), pixel(end), 204, 1, cv2.LINE_AA))


# Each alteration has its function and the products that it is applied to.
ALTERATIONS = {
    "another hue": (turn_hue, COLOURED),
    "20 % less light": (dim_light, COLOURED),
    "warmer light": (warm_light, COLOURED),
    "ten chips": (scatter_chips, LOOSE),
    "near the border": (move_to_border, LOOSE),
    "wear lines": (draw_wear_lines, LOOSE),
    "stains": (draw_stains, LOOSE),
    "pale flash": (draw_flash, LOOSE),
    "a thread": (draw_thread, LOOSE),
}


def write_altered(alter, images, folder, seed):
    """Writes an altered copy of each image file into a new folder, and returns the paths of the copies.

    A copy keeps its file format and its channels, because a node decodes a JPEG or a grey image in another way.
    """
    folder.mkdir()
    rng = np.random.default_rng(seed)
    for path in images:
        original = cv2.imread(str(path), cv2.IMREAD_ANYCOLOR)
        is_grey = original.ndim == 2
        image = cv2.cvtColor(original, cv2.COLOR_GRAY2BGR) if is_grey else original
        altered = np.uint8(np.clip(alter(image, part_mask(image), rng), 0, 255).round())
        options = [cv2.IMWRITE_JPEG_QUALITY, 100] if path.suffix == ".jpg" else []
        cv2.imwrite(str(folder / path.name), altered[..., 0] if is_grey else altered, options)
    return [folder / path.name for path in images]
