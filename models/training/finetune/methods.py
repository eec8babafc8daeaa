"""The two methods that train a backbone. Each returns a function from images, [n, 3, height, width], to scores."""

import functools
import random
import sys

import timm
import torch
from backbone import PATCH, Backbone, normalize, read_image
from today import CANDIDATES, WITNESSES, image_score, patches_in
from torch import nn
from torch.nn import functional as F

CROP = 10  # patches
MIRRORS = [(), (-1,), (-2,), (-1, -2)]


def optimize(parameters, next_logits, rate, steps):
    """Minimises the logistic loss. next_logits returns a batch's logits: first the good half, then the bad half."""
    optimizer = torch.optim.AdamW(parameters, rate, betas=(0.9, 0.98), weight_decay=0, fused=True)
    # The rate rises over the first fifteenth of the steps, and falls to zero over the last two thirds.
    schedule = torch.optim.lr_scheduler.LambdaLR(
        optimizer, lambda step: min(15 * (step + 1) / steps, 1, 1.5 * (1 - step / steps))
    )
    losses = []
    for _ in range(steps):
        logits = next_logits()
        targets = torch.tensor([0.05, 0.95]).repeat_interleave(len(logits) // 2)
        loss = F.binary_cross_entropy_with_logits(logits, targets)
        optimizer.zero_grad()
        loss.backward()
        nn.utils.clip_grad_norm_(parameters, 1)
        optimizer.step()
        schedule.step()
        losses.append(loss.item())
    print("loss by fifths:", *(f"{fifth.mean():.2f}" for fifth in torch.tensor(losses).chunk(5)), file=sys.stderr)


def crop_around(patch, image, positions, counted):
    """Returns a random augmented crop that holds a patch, its position vectors, and its part of the mask counted."""

    def start(at, length):
        return min(max(at - random.randint(1, CROP - 2), 0), length - CROP)

    rows, columns = counted.shape
    y = start(patch // columns, rows)
    x = start(patch % columns, columns)
    mirror = random.choice(MIRRORS)
    pixels = image[:, y * PATCH : (y + CROP) * PATCH, x * PATCH : (x + CROP) * PATCH].flip(mirror)
    pixels = (pixels * 0.75 ** random.uniform(-1, 1)).clamp(max=1)
    return pixels, positions[:, y : y + CROP, x : x + CROP], counted[y : y + CROP, x : x + CROP].flip(mirror).flatten()


def train_lora(learner, steps=300):
    """Trains a head on frozen features, and then the head together with low-rank updates of the backbone."""
    samples = learner.samples
    grid = learner.grid
    backbone = Backbone(grid)
    head, logits = learner.train_head(list(range(len(samples))), rounds=16, dropout=0.3)
    # Hard negative mining: good patches that look defective or unusual are drawn more often.
    odds = (logits.clamp(-8, 2) / 2).exp() * learner.nearest**3 * learner.good[:, None]
    bad = [i for i, sample in enumerate(samples) if sample.bad]

    def good_crop():
        i, patch = divmod(int(torch.multinomial(odds.flatten(), 1)), odds.shape[1])
        return crop_around(patch, read_image(samples[i], grid), backbone.positions, torch.ones(grid, dtype=bool))

    def bad_crop():
        i = random.choice(bad)
        boxes = samples[i].boxes
        patches = patches_in(random.choice(boxes), grid) if boxes else logits[i].topk(CANDIDATES).indices
        counted = torch.zeros(grid, dtype=bool)
        counted.view(-1)[patches] = True
        return crop_around(random.choice(patches.tolist()), read_image(samples[i], grid), backbone.positions, counted)

    def next_logits():
        images, positions, counted = map(
            torch.stack, zip(good_crop(), good_crop(), bad_crop(), bad_crop(), strict=True)
        )
        crops = zip(head(backbone(images, positions)), counted, strict=True)
        return torch.stack([crop[mask].sort().values[-WITNESSES:].mean() for crop, mask in crops])

    head.train()
    optimize([*backbone.parameters(), *head.parameters()], next_logits, 5e-4, steps)
    head.eval()
    backbone.merge()
    return lambda images: image_score(head(backbone(images)))


def train_resnet(samples, grid, steps=80):
    """Fine-tunes a classifier of whole images, which uses no boxes.

    The first two stages stay frozen, which allows more steps in the same time. The last layer reads both the average
    and the maximum of each channel, because an average alone dilutes a small defect.
    """
    net = timm.create_model("resnet18.a1_in1k", pretrained=True, num_classes=1, global_pool="catavgmax")
    net.to(memory_format=torch.channels_last)
    frozen = nn.Sequential(net.conv1, net.bn1, net.act1, net.maxpool, net.layer1, net.layer2)
    frozen.eval().requires_grad_(False)
    trained = nn.Sequential(net.layer3, net.layer4, net.global_pool, net.fc).train()
    by_label = [[s for s in samples if s.bad == bad] for bad in (False, True)]

    @functools.cache
    def features(sample, mirror):
        return frozen(normalize(read_image(sample, grid).flip(mirror)[None]))

    def next_logits():
        batch = [features(s, random.choice(MIRRORS)) for of_label in by_label for s in random.sample(of_label, 6)]
        return trained(torch.cat(batch))[:, 0]

    optimize(list(trained.parameters()), next_logits, 1e-3, steps)
    trained.eval()
    return lambda images: trained(frozen(normalize(images)))[:, 0]
