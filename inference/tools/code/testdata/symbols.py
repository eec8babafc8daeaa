"""Draws the symbols of this folder. Needs numpy, Pillow, segno and zxing-cpp, whose writer is Zint."""

import numpy as np
import segno
import zxingcpp
from PIL import Image


def datamatrix(name, text, **options):
    code = zxingcpp.create_barcode(text, zxingcpp.BarcodeFormat.DataMatrix, **options)
    light = np.array(zxingcpp.write_barcode_to_image(code, scale=3)) > 127
    Image.fromarray(np.pad(light, 12, constant_values=True)).save(f"datamatrix-{name}.png")


def qr(name, content, **options):
    segno.make_qr(content, **options).save(f"qr-{name}.png", scale=3)


datamatrix("iso8859-5", "[)>\x1e06\x1d1PЖ\x1dSСН77\x1e\x04", eci=7)
datamatrix("big5", "許000025", eci=28)
datamatrix("gb2312", "序列77", eci=29)
datamatrix("gb18030", "序𠀀77", eci=32)
datamatrix("dmre-gs1", "(21)77", gs1=True, version=31)
datamatrix("cp1251", "Ж77", eci=22)
qr("utf8", "Ж序77", encoding="utf-8", eci=True)
qr("shift-jis", "ｿ表77", encoding="shift_jis", eci=True)
qr("two-charsets", [("Ж", None, "iso8859-5"), ("Ω", None, "iso8859-7")], eci=True)
qr("kanji", ["SN-", "製品"])
qr("hanzi", "序列", mode="hanzi")
qr("unstated-latin1", "ÄÖÜ77")
qr("unstated-utf8", "Ж序77", encoding="utf-8")
qr("invalid", b"A\xff77", encoding="utf-8", eci=True)
qr("nul", "Ж\x0077", encoding="utf-8", eci=True)
segno.make_sequence("SN000077", symbol_count=2)[0].save("qr-append.png", scale=3)
