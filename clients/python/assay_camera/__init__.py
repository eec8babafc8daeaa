"""A camera client for Assay: every part gets a verdict in time, and no frame is lost.

    import assay_camera

    with assay_camera.connect("node-1:7070", "node-2:7070",
                              line="l1", station="s1", camera="cam-1", recipe="my-product") as camera:
        verdict = camera.inspect(image, serial="SN-0001")  # bytes of a JPEG or PNG, or raw pixels
        eject(not verdict.good)                              # only PASS is good
        print(verdict)                                       # PASS, FAIL, REVIEW or UNDETERMINED

Times are in seconds, places in pixels of the image.
"""

from ._client import Camera, NotConnected, UnknownRecipe, connect
from ._verdict import Defect, Object, Value, Verdict

__all__ = ["Camera", "Defect", "NotConnected", "Object", "UnknownRecipe", "Value", "Verdict", "connect"]
__version__ = "0.7.0"
