"""A port of grade fine (internal/teach) that works on cached features. It does not screen good images for outliers."""

import math
import random

import torch
from backbone import WIDTH
from table import auroc
from torch import nn
from torch.nn import functional as F

# The constants of the same names in internal/teach and internal/teach/taught explain these.
FOLDS = 5
BANK_IMAGES = 8
CORESET_ROUNDS = 8
BROAD_ROUNDS = 3
ROUND_STEPS = 30
BATCH_BAGS = 8
CANDIDATES = 8
WITNESSES = 3
GROSS_RATIO = 2


def image_score(patches):
    return patches.topk(WITNESSES).values.mean(-1)


def patches_in(box, grid):
    """Returns the indices of the patches that a box overlaps."""
    rows, columns = grid
    x1, y1, x2, y2 = box
    indices = torch.arange(rows * columns).view(grid)
    return indices[int(y1 * rows) : math.ceil(y2 * rows), int(x1 * columns) : math.ceil(x2 * columns)].flatten()


def coreset(features, parts, good):
    """Returns a memory bank, and each patch's distance to the nearest member from another part: [images, patches]."""
    patches = features.shape[1]
    half = BANK_IMAGES * patches // 2
    nearest = torch.full(features.shape[:2], math.inf)
    held_out = nearest.clone()
    nearest[~good] = -1
    chosen = torch.cat([i * patches + torch.randperm(patches)[: half // int(good.sum())] for i in good.nonzero()])
    bank = []
    for _ in range(1 + CORESET_ROUNDS):
        bank.append(features[chosen // patches, chosen % patches])
        for i, image in enumerate(features):
            cosines = image @ bank[-1].T
            nearest[i] = nearest[i].minimum(1 - cosines.amax(1))
            cosines[:, parts[chosen // patches] == parts[i]] = -1
            held_out[i] = held_out[i].minimum(1 - cosines.amax(1))
        chosen = nearest.flatten().topk(half // CORESET_ROUNDS).indices
    return torch.cat(bank), held_out.clamp(min=0)


class Head(nn.Module):
    """Turns features, [n, patches, 768], into logits, [n, patches]."""

    def __init__(self, mean, deviation, dropout):
        super().__init__()
        self.mean = mean
        self.deviation = deviation
        self.dropout = dropout
        self.hidden = nn.Linear(len(mean), 32)
        self.output = nn.Linear(32, 1)
        for layer, gain in ((self.hidden, 1), (self.output, 0.3)):
            nn.init.normal_(layer.weight, std=gain / layer.in_features**0.5)
            nn.init.zeros_(layer.bias)

    def forward(self, x):
        if self.training:
            gains = F.dropout(torch.ones_like(x[:, :1]), self.dropout)
            x = self.hidden((x - self.mean) * (gains / self.deviation))
        else:  # standardising the weights is much faster than standardising all patches
            weight = self.hidden.weight / self.deviation
            x = F.linear(x, weight, self.hidden.bias - weight @ self.mean)
        return self.output(x.relu())[..., 0]


def pool(patches, ranks, round_number):
    """Returns the highest patches of a bag. Their number falls from a quarter to CANDIDATES in the broad rounds."""
    quarter = len(patches) / 4
    size = quarter * (CANDIDATES / quarter) ** min(round_number / BROAD_ROUNDS, 1)
    return patches[ranks[patches].argsort(descending=True)[: max(int(size), CANDIDATES)]].tolist()


def spread(values):
    """Returns the median, and the standard deviation as the median absolute deviation estimates it."""
    return values.median(), 1.4826 * (values - values.median()).abs().median()


class Learner:
    """Holds the memory banks of a training set. features is [images, patches, 768]."""

    def __init__(self, samples, features, grid):
        self.samples = samples
        self.features = features
        self.grid = grid
        self.good = torch.tensor([not s.bad for s in samples])
        # Numbering the bad parts first gives each fold its share of both labels.
        names = list(dict.fromkeys(s.part for s in sorted(samples, key=lambda s: not s.bad)))
        self.parts = torch.tensor([names.index(s.part) for s in samples])
        self.mean = features.mean(1)[self.good].mean(0)
        variances = torch.stack([(image - self.mean).square().mean(0) for image in features])
        self.deviation = variances[self.good].mean(0).sqrt().clamp(min=1e-3)
        self.banks = []
        self.nearest = 0
        for layer in features.split(WIDTH, -1):
            bank, held_out = coreset(layer, self.parts, self.good)
            weight = 0.5 / image_score(held_out[self.good]).median()
            self.banks.append((bank, weight))
            self.nearest += weight * held_out

    def bag_logits(self, head, batch):
        """Returns a logit for each pair of an image and a pool of its patches."""
        drawn = [random.choices(p, k=CANDIDATES) if len(p) > CANDIDATES else p for _, p in batch]
        padded = torch.tensor([(p * CANDIDATES)[:CANDIDATES] for p in drawn])
        logits = head(self.features[torch.tensor([[i] for i, _ in batch]), padded])
        sizes = torch.tensor([[len(p)] for _, p in batch])
        counts = torch.where(sizes > CANDIDATES, CANDIDATES, (sizes + 2) // 3)
        place = torch.arange(CANDIDATES)
        ranked = logits.masked_fill(place >= sizes, -1e9).sort(descending=True).values
        return (ranked * (place < counts) / counts).sum(1)

    def train_head(self, images, rounds=10, dropout=0.4):
        """Trains a head on these images by multiple-instance learning. Returns the head and all images' logits."""
        head = Head(self.mean, self.deviation, dropout)
        optimizer = torch.optim.AdamW(head.parameters(), 1e-3, weight_decay=0.1, fused=True)
        schedule = torch.optim.lr_scheduler.LambdaLR(optimizer, lambda s: min(1, 2 - 2 * s / (rounds * ROUND_STEPS)))
        bags = [[], []]
        for i in images:
            sample = self.samples[i]
            bags[sample.bad] += [(i, patches_in(box, self.grid)) for box in sample.boxes or [(0, 0, 1, 1)]]
        targets = torch.tensor([0.0, 1.0]).repeat_interleave(BATCH_BAGS)
        ranks = self.nearest
        for number in range(rounds):
            pools = [[(i, pool(patches, ranks[i], number)) for i, patches in of_label] for of_label in bags]
            head.train()
            for _ in range(ROUND_STEPS):
                batch = [bag for of_label in pools for bag in random.choices(of_label, k=BATCH_BAGS)]
                optimizer.zero_grad()
                F.binary_cross_entropy_with_logits(self.bag_logits(head, batch), targets).backward()
                optimizer.step()
                schedule.step()
            with torch.no_grad():
                logits = head.eval()(self.features)
            ranks = logits
            if number + 1 < BROAD_ROUNDS:
                ranks = self.nearest / self.nearest[images].std() + logits / logits[images].std()
        return head, logits

    def fit(self):
        """Returns the taught model, as a function from one image's features to its score."""
        folds = self.parts % FOLDS
        heads = []
        held_out = torch.empty_like(self.nearest)
        for fold in range(FOLDS):
            head, logits = self.train_head((folds != fold).nonzero()[:, 0].tolist())
            heads.append(head)
            held_out[folds == fold] = logits[folds == fold]
        centre, deviation = spread(image_score(held_out[self.good]))
        plain = image_score(self.nearest[self.good])
        unit = spread(plain)[1] / deviation

        def distances(nearest, logits, weight):
            return nearest + weight * unit * (logits - centre + deviation).relu()

        def merit(weight):
            scores = image_score(distances(self.nearest, held_out, weight))
            return auroc(scores[self.good].numpy(), scores[~self.good].numpy()) - (0 if weight else 0.01)

        weight = max([0, 8, 4, 2], key=merit)
        threshold = image_score(distances(self.nearest, held_out, weight))[self.good].quantile(0.9)
        floor = threshold / (GROSS_RATIO * plain.quantile(0.9))

        def score(features):
            layers = zip(features.split(WIDTH, -1), self.banks, strict=True)
            nearest = sum(gain * (1 - (layer @ bank.T).amax(1)) for layer, (bank, gain) in layers)
            logits = torch.stack([head(features) for head in heads])
            return image_score(distances(nearest, logits, weight).maximum(floor * nearest)).mean()

        return score
