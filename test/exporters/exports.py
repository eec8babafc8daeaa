"""Exports untrained networks with their own libraries, and asks each library for its prediction.

Each function takes a folder and image files, and returns an Export.
"""

import dataclasses
import functools

import cv2
import numpy as np
import torch
from PIL import Image

SIDE = 160
LABELS = ["scratch", "dent"]


@dataclasses.dataclass
class Found:
    label: str
    score: float
    corners: np.ndarray = None  # [n, 2], px of the image
    mask: np.ndarray = None  # [height, width], bool


@dataclasses.dataclass
class Export:
    file: str
    kind: str  # boxes, scores or pixels: how compare.py compares
    predictions: list  # for each image, a list of Found
    flags: tuple = ()  # of the import
    stated: dict = dataclasses.field(default_factory=dict)  # the manifest's keys that a person fills in or changes


def corners(x1, y1, x2, y2):
    return np.float32([[x1, y1], [x2, y1], [x2, y2], [x1, y2]])


def pixels(images, height=SIDE):
    """Returns [N, 3, height, SIDE], RGB of 0 to 1."""
    resized = np.stack([cv2.resize(cv2.imread(file, cv2.IMREAD_COLOR_RGB), (SIDE, height)) for file in images])
    return torch.from_numpy(resized).permute(0, 3, 1, 2) / 255


def calibrate(network, batch):
    """Sets the statistics of batch normalisation. Without them, an untrained network ignores its input."""
    network.eval()
    for layer in network.modules():
        if isinstance(layer, torch.nn.BatchNorm2d):
            layer.momentum = 1
            layer.weight.data.fill_(0.3)  # near to linear, so that rounding errors do not grow
            layer.train()
    with torch.no_grad():
        network(batch)
    return network.eval()


def make_rare(layer, inputs):
    """Lets few of a detector's cells score above a half, and never for both classes: `predict` would keep only one."""
    layer.weight.data[1] = -layer.weight.data[0]
    layer.weight.data *= 12 / torch.nn.functional.conv2d(inputs[0], layer.weight).abs().max().item()
    layer.bias.data.fill_(-6)


def ultralytics(config, folder, images, **options):
    import ultralytics

    model = ultralytics.YOLO(f"{config}.yaml")
    network = type(model.model)(f"{config}.yaml", nc=2, verbose=False)
    network.args = model.model.args
    network.task = model.task
    network.names = dict(enumerate(LABELS))
    head = network.model[-1]
    if model.task == "classify":
        network.transforms = ultralytics.data.augment.classify_transforms(SIDE)
        head.linear.weight.data *= 6
        model.model = calibrate(network, pixels(images))
    else:
        batch = torch.nn.functional.pad(pixels(images, SIDE * 3 // 4), (0, 0, SIDE // 8, SIDE // 8), value=114 / 255)
        levels = [*head.cv3, *(getattr(head, "one2one_cv3", None) or [])]
        batch = torch.cat([batch, batch.flip(1)])  # with the controls
        model.model = calibrate(network, batch).half().float()  # as it will be saved
        hooks = [level[-1].register_forward_pre_hook(make_rare) for level in levels]
        network(batch)
        for hook in hooks:
            hook.remove()
    model.save(folder / "best.pt")
    # Its suppression of rotated boxes estimates the IoU, so neither side suppresses them.
    unsuppressed = config == "yolo11n-obb"
    options.update(imgsz=SIDE, conf=0.3, iou=1.0 if unsuppressed else 0.45)
    file = ultralytics.YOLO(folder / "best.pt").export(format="onnx", simplify=False, **options)
    results = ultralytics.YOLO(folder / "best.pt").predict(images, rect=False, retina_masks=True, **options)
    kind = "scores" if model.task == "classify" else "boxes"
    return Export(file, kind, [read_result(r) for r in results], stated={"iou": 0} if unsuppressed else {})


def read_result(result):
    if result.probs is not None:
        return [Found(*pair) for pair in zip(LABELS, result.probs.data.tolist())]
    if result.obb is not None:
        return [Found(LABELS[int(b.cls)], float(b.conf), b.xyxyxyxy[0].numpy()) for b in result.obb]
    found = [Found(LABELS[int(b.cls)], float(b.conf), corners(*b.xyxy[0])) for b in result.boxes]
    for one, mask in zip(found, result.masks.data if result.masks else []):
        one.mask = mask.numpy() > 0
    return found


def anomalib(name, folder, images, **options):
    from anomalib import data, engine, models

    for kind in ("good", "bad"):
        (folder / kind).mkdir()
        for i in range(8):
            image = np.roll(cv2.imread(images[i % len(images)]), 3 + i, axis=1)
            cv2.imwrite(folder / kind / f"{i}.png", image if kind == "good" else 255 - image)
    family = getattr(models, name)
    resize = family.configure_pre_processor((SIDE, SIDE))
    options.update(backbone="resnet18", pre_trained=False, pre_processor=resize, visualizer=False, evaluator=False)
    model = family(**options)
    parts = data.Folder("parts", "good", folder, "bad", num_workers=0, val_split_mode="same_as_test", seed=1)
    trainer = engine.Engine(default_root_dir=folder, accelerator="cpu", enable_progress_bar=False, logger=False)
    trainer.fit(model, datamodule=parts)
    scores = [float(trainer.predict(model, data_path=file)[0].pred_score) for file in images]
    file = trainer.export(model, "onnx", folder, input_size=(SIDE, SIDE))
    return Export(file, "scores", [[Found("anomaly", score)] for score in scores])


def export(network, batch, folder, *outputs):
    file = folder / "model.onnx"
    torch.onnx.export(network, (batch[:1],), file, input_names=["input"], output_names=outputs, dynamo=False)
    return file


def read_class_map(classes, image):
    """Class 0 is the background."""
    classes = cv2.resize(np.uint8(classes), Image.open(image).size, interpolation=cv2.INTER_NEAREST_EXACT)
    return [Found(label, 1, mask=classes == i) for i, label in enumerate(LABELS, 1)]


def stretched(mean=(0,), std=(1,), **more):
    return {"color": "rgb", "resize": "stretch", "scale": 1 / 255, "mean": list(mean), "std": list(std), **more}


def unet(folder, images, classes, **options):
    import segmentation_models_pytorch as smp

    batch = pixels(images)
    network = smp.Unet("resnet18", encoder_weights=None, classes=classes, **options)
    for layer in network.modules():
        if isinstance(layer, torch.nn.Conv2d):  # random kernels give more specks than a node keeps masks of
            layer.weight.data[:] = layer.weight.data.mean((2, 3), keepdim=True)
    calibrate(network, batch)
    logits = network.predict(batch)[0] if options else network.predict(batch)
    if classes == 1:
        maps, labels, stated = logits[:, 0] > 0, "scratch", stretched(activation="sigmoid")
    else:
        maps, labels, stated = logits.argmax(1), "scratch,dent", stretched(activation="softmax", background=0)
    stated["interpolation"] = "linear"
    found = list(map(read_class_map, maps, images))
    return Export(export(network, batch, folder, "output"), "pixels", found, ("--labels", labels), stated)


def transformers(name, folder, images):
    import transformers as hf

    small = {"hidden_size": 48, "num_hidden_layers": 2, "intermediate_size": 96, "num_labels": 2}
    size = {"height": SIDE, "width": SIDE}
    if name == "ViT":
        network = hf.ViTForImageClassification(hf.ViTConfig(image_size=SIDE, initializer_range=0.1, **small))
        processor = hf.ViTImageProcessor(size=size)
    elif name == "SegFormer":
        network = hf.SegformerForSemanticSegmentation(hf.SegformerConfig(num_labels=3))
        processor = hf.SegformerImageProcessor(size=size)
    else:
        config = hf.YolosConfig(image_size=[SIDE, SIDE], num_detection_tokens=10, initializer_range=0.1, **small)
        network = hf.YolosForObjectDetection(config)
        torch.nn.init.normal_(network.vit.embeddings.detection_tokens)
        network.class_labels_classifier.layers[-1].weight.data *= 8
        processor = hf.YolosImageProcessor(size=size)
    opened = [Image.open(file) for file in images]
    batch = processor(opened, return_tensors="pt").pixel_values
    with torch.no_grad():
        out = calibrate(network, batch)(batch)
    stated = stretched(processor.image_mean, processor.image_std, activation="softmax")
    flags = ("--labels", "scratch,dent")
    names = [key for key in ("logits", "pred_boxes") if key in out]
    file = export(Outputs(network, names).eval(), batch, folder, *names)
    if name == "ViT":
        found = [[Found(*pair) for pair in zip(LABELS, row)] for row in out.logits.softmax(1).tolist()]
        return Export(file, "scores", found, flags, stated)
    if name == "SegFormer":
        found = list(map(read_class_map, processor.post_process_semantic_segmentation(out), images))
        return Export(file, "pixels", found, flags, {**stated, "background": 0})
    found = [
        [Found(LABELS[k], float(s), corners(*b)) for k, s, b in zip(r["labels"], r["scores"], r["boxes"])]
        for r in processor.post_process_object_detection(out, 0.3, [image.size[::-1] for image in opened])
    ]
    return Export(file, "boxes", found, (*flags, "--decoder", "rfdetr"), {**stated, "background": 2})


class Outputs(torch.nn.Module):
    """Picks outputs by name. transformers has no exporter of its own."""

    def __init__(self, network, names):
        super().__init__()
        self.network = network
        self.names = names

    def forward(self, batch):
        out = self.network(batch)
        return tuple(out[name] for name in self.names)


# By package and name.
EXPORTS = {
    ("ultralytics", "YOLO11"): functools.partial(ultralytics, "yolo11n"),
    ("ultralytics", "YOLO11, nms=True"): functools.partial(ultralytics, "yolo11n", nms=True),
    ("ultralytics", "YOLO11-seg"): functools.partial(ultralytics, "yolo11n-seg"),
    ("ultralytics", "YOLO11-cls"): functools.partial(ultralytics, "yolo11n-cls"),
    ("ultralytics", "YOLO11-obb"): functools.partial(ultralytics, "yolo11n-obb"),
    ("ultralytics", "YOLO26, end to end"): functools.partial(ultralytics, "yolo26n", nms=False),
    ("ultralytics", "YOLO26-obb, end to end"): functools.partial(ultralytics, "yolo26n-obb", nms=False),
    ("anomalib", "PaDiM"): functools.partial(anomalib, "Padim", n_features=20),
    ("anomalib", "PatchCore"): functools.partial(anomalib, "Patchcore"),
    ("segmentation-models-pytorch", "U-Net"): functools.partial(unet, classes=3),
    ("segmentation-models-pytorch", "U-Net, aux_params"): functools.partial(unet, classes=1, aux_params={"classes": 1}),
    ("transformers", "ViT"): functools.partial(transformers, "ViT"),
    ("transformers", "SegFormer"): functools.partial(transformers, "SegFormer"),
    ("transformers", "YOLOS"): functools.partial(transformers, "YOLOS"),
}
