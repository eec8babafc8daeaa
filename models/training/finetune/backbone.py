"""The backbone of grade fine in PyTorch: the first ten blocks of DINOv2-small, as in internal/teach/taught/dino.go."""

import cv2
import torch
from huggingface_hub import hf_hub_download
from safetensors.torch import load_file
from torch import nn
from torch.nn import functional as F

WIDTH = 384
HEADS = 6
OUTPUT_BLOCKS = (6, 10)
PATCH = 14  # px
POSITION_GRID = 37  # patches
STRIDE = 16  # px of a taught model's input for each patch
RANK = 8


def read_frame(sample, height, width):
    """Returns an image as a node feeds it to a taught model: RGB bytes, [3, height, width]."""
    image = cv2.resize(cv2.imread(str(sample.path)), (width, height), interpolation=cv2.INTER_AREA)
    return torch.from_numpy(image).permute(2, 0, 1).flip(0).contiguous()


def read_image(sample, grid):
    """Returns an image as the backbone sees it: 0..1, [3, 14 * rows, 14 * columns]."""
    rows, columns = grid
    frame = read_frame(sample, rows * STRIDE, columns * STRIDE)
    return F.interpolate(frame[None] / 255, (rows * PATCH, columns * PATCH), mode="bilinear")[0]


def normalize(images):
    """Applies ImageNet's means and standard deviations."""
    mean = torch.tensor([0.485, 0.456, 0.406]).view(3, 1, 1)
    deviation = torch.tensor([0.229, 0.224, 0.225]).view(3, 1, 1)
    return (images - mean) / deviation


class LowRankLinear(nn.Module):
    """A frozen dense layer with a trainable update, W + c B A (LoRA: Hu et al. 2021, arXiv 2106.09685)."""

    def __init__(self, weights, *names):
        super().__init__()
        self.weight = torch.cat([weights[f"{name}.weight"] for name in names])
        self.bias = torch.cat([weights[f"{name}.bias"] for name in names])
        outputs, inputs = self.weight.shape
        self.a = nn.Parameter(torch.randn(RANK, inputs) / inputs**0.5)
        self.b = nn.Parameter(torch.zeros(outputs, RANK))
        self.c = float(self.weight.std()) * inputs**0.5
        self.merged = False

    def merge(self):
        self.weight = self.weight + self.c * (self.b @ self.a).detach()
        self.merged = True

    def forward(self, x):
        y = F.linear(x, self.weight, self.bias)
        return y if self.merged else y.addmm_(self.c * F.linear(x, self.a), self.b.T)


def layer_norm(x, weights, name):
    return F.layer_norm(x, [WIDTH], weights[f"{name}.weight"], weights[f"{name}.bias"], 1e-6)


class Block(nn.Module):
    def __init__(self, weights, prefix):
        super().__init__()
        self.weights = {name.removeprefix(prefix): w for name, w in weights.items() if name.startswith(prefix)}
        self.qkv = LowRankLinear(self.weights, *(f"attention.attention.{n}" for n in ("query", "key", "value")))
        self.projection = LowRankLinear(self.weights, "attention.output.dense")
        self.fc1 = LowRankLinear(self.weights, "mlp.fc1")
        self.fc2 = LowRankLinear(self.weights, "mlp.fc2")

    def forward(self, tokens):
        x = tokens.flatten(0, 1)
        qkv = self.qkv(layer_norm(x, self.weights, "norm1")).view(len(tokens), -1, 3, HEADS, WIDTH // HEADS)
        y = F.scaled_dot_product_attention(*qkv.permute(2, 0, 3, 1, 4)).transpose(1, 2).reshape(-1, WIDTH)
        x = x + self.projection(y) * self.weights["layer_scale1.lambda1"]
        y = self.fc2(F.gelu(self.fc1(layer_norm(x, self.weights, "norm2"))))
        return (x + y * self.weights["layer_scale2.lambda1"]).view_as(tokens)


class Backbone(nn.Module):
    """The only parameters are the low-rank updates, which start at zero."""

    def __init__(self, grid):
        super().__init__()
        self.weights = load_file(hf_hub_download("facebook/dinov2-small", "model.safetensors"))
        self.blocks = nn.ModuleList(Block(self.weights, f"encoder.layer.{i}.") for i in range(OUTPUT_BLOCKS[-1]))
        positions = self.weights["embeddings.position_embeddings"][0]
        self.class_token = self.weights["embeddings.cls_token"] + positions[0]
        square = positions[1:].T.reshape(1, WIDTH, POSITION_GRID, POSITION_GRID)
        self.positions = F.interpolate(square, grid, mode="bicubic")[0]

    def merge(self):
        """Adds the updates to the weights, so that they cost no time. This ends the training."""
        for module in self.modules():
            if isinstance(module, LowRankLinear):
                module.merge()

    def forward(self, images, positions=None):
        """Returns [n, patches, 768]: two blocks' outputs, each of unit length. Crops need their position vectors."""
        name = "embeddings.patch_embeddings.projection"
        x = F.conv2d(normalize(images), self.weights[f"{name}.weight"], self.weights[f"{name}.bias"], PATCH)
        x = x + (self.positions if positions is None else positions)
        x = torch.cat([self.class_token.expand(len(x), 1, WIDTH), x.flatten(2).transpose(1, 2)], 1)
        maps = []
        for number, block in enumerate(self.blocks, 1):
            x = block(x)
            if number in OUTPUT_BLOCKS:
                maps.append(F.normalize(layer_norm(x[:, 1:], self.weights, "layernorm"), dim=-1))
        return torch.cat(maps, -1)
