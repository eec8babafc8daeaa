"""Turns the raw scores of all runs into the tables and the decision."""

import collections

import numpy as np
from draws import GOOD, KINDS
from scipy import stats

FALSE_CALLS = 0.1
BAR = 0.6  # of today's escapes
RESAMPLES = 2000
ROWS = ["today", "today + lora", "today + resnet", "lora", "resnet"]
COLUMNS = ["tiles", "cells", "mean of both", "tiles, kind left out"]


def ranks(scores, good):
    """Returns how many of the good scores are below each score. Equal scores count half."""
    good = np.sort(good)
    return (np.searchsorted(good, scores, "left") + np.searchsorted(good, scores, "right")) / 2


def auroc(good, bad):
    return ranks(bad, good).mean() / len(good)


def passes(models, good):
    """Returns which images pass all models when the models together call at most 10 % of the good images.

    models has an array of scores for each model, and good is a mask. The thresholds are lowered in turns, by one good
    image at a time, so that each model of a pair makes equally many false calls.
    """
    joint = np.max([ranks(scores, scores[good]) - turn / 4 for turn, scores in enumerate(models)], axis=0)
    return joint <= np.sort(joint[good])[-1 - int(FALSE_CALLS * good.sum())]


class Draw:
    """The test images of one draw of a product, with each method's run."""

    def __init__(self, product, number, train, test, runs):
        self.product = product
        self.number = number
        self.train = train
        self.test = test
        self.runs = runs
        self.scores = {m: np.array([run["scores"][s.path.name] for s in test]) for m, run in runs.items()}
        self.good = np.array([s.kind == GOOD for s in test])
        self.left_out = np.array([s.kind == KINDS[number] for s in test])
        self.known = ~self.good & ~self.left_out

    def escapes(self, row, images=slice(None)):
        """Returns whether each bad image escapes: for the known kinds, and for the kind that is left out."""
        passed = passes([self.scores[method][images] for method in row.split(" + ")], self.good[images])
        return passed[self.known[images]], passed[self.left_out[images]]

    def auroc(self, method):
        return 100 * auroc(self.scores[method][self.good], self.scores[method][self.known])


def escape_rates(draws, copies):
    """Returns percentages, [ROWS, COLUMNS], pooled over the draws. copies says how often each part counts."""
    images = [np.repeat(np.arange(len(d.test)), [copies[s.part] for s in d.test]) for d in draws]
    rates = []
    for row in ROWS:
        escaped = collections.defaultdict(list)
        for draw, chosen in zip(draws, images, strict=True):
            known, left_out = draw.escapes(row, chosen)
            escaped[draw.product].append(known)
            escaped["left out"].append(left_out)
        tiles, cells, left_out = (100 * np.concatenate(escaped[key]).mean() for key in ("tiles", "cells", "left out"))
        rates.append([tiles, cells, (tiles + cells) / 2, left_out])
    return np.array(rates)


def bootstrap(draws):
    """Returns escape_rates for each resample of a paired cluster bootstrap, which also sets the thresholds anew.

    The cluster is the physical part, across all draws, because neither the exposures of one tile nor its appearances in
    several draws are independent evidence.
    """
    strata = collections.defaultdict(set)
    for draw in draws:
        for sample in draw.test:
            strata[draw.product, sample.bad].add(sample.part)
    rng = np.random.default_rng(0)
    rates = []
    for _ in range(RESAMPLES):
        parts = [part for stratum in strata.values() for part in rng.choice(sorted(stratum), len(stratum)).tolist()]
        rates.append(escape_rates(draws, collections.Counter(parts)))
    return np.array(rates)


def print_table(header, rows):
    print("|", " | ".join(header), "|\n" + "|---" * len(header) + "|")
    for row in rows:
        print("|", " | ".join(row), "|")
    print()


def print_intervals(title, names, values, resampled, form):
    cells = np.stack([values, *np.percentile(resampled, [2.5, 97.5], axis=0)], axis=-1)
    texts = [[f"{value:{form}} ({low:{form}} to {high:{form}})" for value, low, high in row] for row in cells]
    print_table([title, *COLUMNS], [[name, *row] for name, row in zip(names, texts, strict=True)])


def print_draws(draws):
    def count(samples):
        return f"{len(samples)} ({len({s.part for s in samples})})"

    sizes = []
    escapes = []
    for d in draws:
        name = f"{d.product} {d.number + 1}"
        trained = [count([s for s in d.train if s.bad == bad]) for bad in (False, True)]
        tested = [count(np.array(d.test)[mask]) for mask in (d.good, d.known, d.left_out)]
        sizes.append([name, *trained, *tested])
        for index, label in enumerate([name, f"{name}, {KINDS[d.number]} left out"]):
            escaped = [d.escapes(row)[index] for row in ROWS]
            if len(escaped[0]):
                escapes.append([label, str(len(escaped[0])), *(str(e.sum()) for e in escaped)])
    print_table(["images (parts)", "training, good", "training, bad", "test, good", "test, bad", "left out"], sizes)
    print_table(["escaped images", "of", *ROWS], escapes)


def print_methods(draws):
    rows = []
    for method in ("today", "lora", "resnet"):
        aurocs = [np.mean([d.auroc(method) for d in draws if d.product == p]) for p in ("tiles", "cells")]
        times = [np.median([d.runs[method][key] for d in draws]) for key in ("training_s", "frame_ms")]
        rows.append([method, *(f"{a:.1f}" for a in aurocs), *(f"{t:.0f}" for t in times)])
    print_table(["method", "AUROC, tiles", "AUROC, cells", "training, CPU s", "a frame, CPU ms"], rows)


def print_port_check(draws):
    rows = []
    for d in draws:
        if "assayd" in d.runs:
            correlation = stats.spearmanr(d.scores["assayd"], d.scores["today"])[0]
            aurocs = "; ".join(f"{d.auroc(m):.1f}" for m in ("assayd", "today"))
            escapes = "; ".join(str(np.concatenate(d.escapes(m)).sum()) for m in ("assayd", "today"))
            rows.append([f"{d.product} {d.number + 1}", f"{correlation:.3f}", aurocs, escapes])
    print_table(["assayd; its port", "rank correlation", "AUROC", "escaped images"], rows)


def report(draws):
    rates = escape_rates(draws, collections.defaultdict(lambda: 1))
    resampled = bootstrap(draws)
    print_intervals("escapes, %", ROWS, rates, resampled, ".1f")
    print_intervals("over today's", ROWS[1:], rates[1:] / rates[0], resampled[:, 1:] / resampled[:, :1], ".2f")
    print_methods(draws)
    print_draws(draws)
    print_port_check(draws)
    for row, ratios in zip(ROWS, rates / rates[0], strict=True):
        if " + " in row:
            met = ratios[COLUMNS.index("mean of both")] <= BAR and ratios.max() <= 1
            print(f"{row} {'meets' if met else 'misses'} the bar.")
