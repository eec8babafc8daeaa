"""Writes the TIFFs of this folder. Needs numpy, tifffile and imagecodecs."""

import numpy as np
from tifffile import TiffWriter, imwrite

# Each file shows this ramp. In a height map its 0 is missing. The size leaves partial strips, tiles and bytes.
ramp = np.arange(17 * 19).reshape(17, 19) // 3
rgb = np.stack([ramp, ramp + 1, ramp + 2])


def heights(dtype, missing):
    return np.where(ramp == 0, missing, ramp - 51).astype(dtype)


imwrite("float.tif", heights("f4", np.nan) / 4, rowsperstrip=5)
imwrite("float-tiles.tif", heights("f4", -99.9), tile=(16, 16), compression="zlib", predictor=3)
imwrite("double.tif", heights("f8", -np.inf), byteorder=">", compression="lzw")
imwrite("signed.tif", heights("i2", -32768), byteorder=">", compression="lzw", predictor=2)
imwrite("nodata.tif", heights("i4", 9999), compression="zlib", extratags=[(42113, "s", 0, "9999")])
imwrite("unsigned.tif", np.where(ramp == 0, 65535, ramp).astype("u2"))
imwrite("packed.tif", ramp.astype("u2") * 15, bitspersample=12)
imwrite("planar.tif", rgb.astype("u1"), photometric="rgb", planarconfig=2, rowsperstrip=5, compression="packbits")
imwrite("rgb32.tif", np.dstack(rgb).astype("u4"), photometric="rgb", compression="zlib", predictor=2)
imwrite("half.tif", heights("f2", 0)[:1])
imwrite("xyz.tif", np.zeros((1, 1, 3), "f4"), photometric="minisblack", planarconfig=1)
imwrite("zstd.tif", heights("f4", 0)[:1], compression="zstd")
imwrite("big.tif", heights("f4", 0)[:1], bigtiff=True)

padded = np.concatenate([rgb, rgb[:1] * 0]).astype("u1")
imwrite("padded.tif", np.dstack(padded), photometric="rgb", extrasamples=["unspecified"], compression="zlib")
imwrite("padded-planes.tif", padded, photometric="rgb", extrasamples=["unspecified"], planarconfig=2)

full = ramp.astype("u1"), {}
preview = ramp[::4, ::4].astype("u1"), {"subfiletype": 1}
for name, pages in {
    "preview-first": [preview, full],
    "preview-behind": [full, preview],
    "preview-above": [(preview[0], {"subfiletype": 1, "subifds": 2}), preview, full],
    "preview-only": [preview],
    "preview-and-two-pages": [preview, full, full],
}.items():
    with TiffWriter(f"{name}.tif") as file:
        for pixels, options in pages:
            file.write(pixels, metadata=None, **options)
