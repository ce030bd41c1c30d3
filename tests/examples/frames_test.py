#!/usr/bin/env python3
"""Compares the profiles of example_frames with NumPy's: frames_test.py PROGRAM local|workers"""

import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

import numpy as np

PROGRAM, MODE = sys.argv[1:3]
RINGS = (np.hypot(*(np.indices((64, 64)) - 31.5)) // 8).astype(int)


def ring_means(image, counts):
    return np.bincount(RINGS[counts], image[counts]) / np.bincount(RINGS[counts])


def expected_profiles(folder):
    latest, profiles = {}, {}
    for path in sorted(folder.iterdir()):
        kind = path.stem.split("-")[1]
        latest[kind] = np.fromfile(path, np.uint16).reshape(64, 64).astype(float)
        if kind == "frame" and len(latest) == 3:
            image, good = latest["frame"] - latest["dark"], latest["mask"] > 0
            outliers = image > ring_means(image, good)[RINGS] + 1000
            assert outliers.any(), f"{path.name} would not show a wrong mask"
            profiles[path.stem] = ring_means(image, good & ~outliers)
    return profiles


class Frames(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        subprocess.run([PROGRAM, "record", self.folder], check=True, timeout=30)

    def reduce(self):
        return subprocess.run([PROGRAM, MODE, self.folder], capture_output=True, text=True, timeout=60, check=False)

    def check(self, result, status, frames):
        self.assertEqual(result.returncode, status, result.stderr)
        expected = expected_profiles(self.folder)
        self.assertEqual(len(expected), frames)
        rows = [line.split() for line in result.stdout.splitlines()]
        self.assertEqual([row[0] for row in rows], list(expected))
        for name, *means in rows:  # The program prints six digits.
            np.testing.assert_allclose(np.array(means, float), expected[name], rtol=1e-5, err_msg=name)

    def test_each_frame_gets_the_latest_dark_frame_and_its_own_mask(self):
        self.check(self.reduce(), status=0, frames=9)

    def test_frames_before_the_first_dark_frame_have_no_profile(self):
        (self.folder / "101-dark.raw").unlink()
        self.check(self.reduce(), status=0, frames=6)

    def test_a_damaged_frame_is_named_and_the_others_are_right(self):
        damaged = self.folder / "106-frame.raw"
        damaged.write_bytes(damaged.read_bytes()[:100])
        result = self.reduce()
        self.assertRegex(result.stderr, rf"the image is cut short .*\(from {re.escape(str(damaged))}\)")
        damaged.unlink()
        self.check(result, status=1, frames=8)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
