"""Writes the p-chart's test values: python3 limits.py > limits.csv"""

import scipy
from scipy.stats import binom

print(f"# scipy {scipy.__version__}: n, p, binom.ppf(0.00135), binom.ppf(0.99865), binom.std()")
for n in (1, 5, 20, 50, 333, 2400, 360000):
    for p in (0.00001, 0.0005, 0.01, 0.024, 0.2, 0.5, 0.93, 0.9999):
        d = binom(n, p)
        print(f"{n},{p},{d.ppf(0.00135):.0f},{d.ppf(0.99865):.0f},{d.std():.12g}")
