"""exact_sums_test.py PROGRAM: compares the sums and means of exact_sums.cpp with math.fsum(), bit for bit."""
import itertools
import math
import random
import subprocess
import sys
import unittest
from fractions import Fraction

PROGRAM = sys.argv.pop(1)
MAX = sys.float_info.max
TINY = math.ulp(0.0)


def sum_and_mean(values):
    if special := [value for value in values if not math.isfinite(value)]:
        return sum(special), sum(special)
    try:
        total = math.fsum(values) + 0.0
    except OverflowError:  # fsum() gives up even if only a partial sum is too large
        exact = sum(map(Fraction, values))
        if abs(exact) > MAX:
            scaled = float(exact / 2**64)
            return scaled * 2**64, scaled / len(values) * 2**64
        total = float(exact)
    return total, total / len(values)


def draw(lowest, highest, bits=53):
    return [math.ldexp(random.choice([-1, 1]) * random.getrandbits(bits), random.randint(lowest, highest))
            for _ in range(random.randint(1, 30))]


class ExactSums(unittest.TestCase):
    def setUp(self):
        random.seed(1)

    def check(self, lists):
        lists = list(lists)
        text = "".join(" ".join(float(value).hex() for value in values) + "\n" for values in lists)
        output = subprocess.run([PROGRAM], input=text, stdout=subprocess.PIPE, text=True, check=True).stdout
        self.assertNotIn("-nan", output)
        for values, line in zip(lists, output.splitlines(), strict=True):
            total, mean = sum_and_mean(values)
            self.assertEqual([float.fromhex(word).hex() for word in line.split()], [total.hex()] * 3 + [mean.hex()] * 3, values)

    def test_prices_have_one_sum_in_any_order(self):
        prices = [random.randrange(10**7) / 100 * (1 - random.randrange(11) / 100) for _ in range(5000)]
        self.check([prices, sorted(prices), prices[::-1]])

    def test_numbers_of_all_sizes_are_rounded_once(self):
        self.check(draw(*sizes) for sizes in [(-1074, 971), (-80, 80), (-1130, -1000), (-60, 60, 1)] * 150)

    def test_small_numbers_remain_when_large_ones_cancel(self):
        pairs = [(draw(-300, 971), draw(*sizes)) for sizes in [(-1130, -1070), (-60, 0), (0, 0, 0)] * 100]
        lists = [large + small + [-value for value in large] for large, small in pairs]
        self.check(random.sample(values, len(values)) for values in lists)

    def test_the_smallest_number_decides_a_tie(self):
        self.check([1e300, math.ldexp(2**53 + even, shift), math.ldexp(1, shift), tip, -1e300]
                   for shift in range(-33, 33) for even in (0, 2, 2**53 - 2) for tip in (-TINY, 0, TINY))

    def test_only_the_result_can_overflow(self):
        self.check(itertools.product([MAX, -MAX, math.ulp(MAX) / 2, -1.5 * math.ulp(MAX), -TINY], repeat=4))
        self.check(draw(968, 971) for _ in range(200))

    def test_the_position_of_an_infinity_or_a_nan_does_not_matter(self):
        self.check(itertools.product([math.inf, -math.inf, math.nan, MAX, 4, -0.0], repeat=3))


unittest.main()
