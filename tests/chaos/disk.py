"""A folder that can lose power. record_syncs.cpp records what a program has synced, and this module drops the rest."""
import os
import shutil

SECTOR = 512


def mixture(synced, written, chance):
    """Returns a content that a disk may have if it has stored only some of the unsynced sectors."""
    size = chance.choice([len(synced), len(written), chance.randint(*sorted([len(synced), len(written)]))])
    old = synced.ljust(size, b"\0")
    new = written + old[len(written):]
    return b"".join(chance.choice([old, new])[at:at + SECTOR] for at in range(0, size, SECTOR))[:size]


class Disk:
    """Pass `environment` to the program that writes to `folder`. Syncs of the file `ignored` have no effect."""

    def __init__(self, build, folder, ignored=""):
        self.folder = folder
        self.records = folder.with_name("synced")
        self.records.mkdir()
        self.environment = {
            "LD_PRELOAD": str(build / "tests/chaos/librecord_syncs.so"),
            "PENSTOCK_SYNCS_OF": str(folder), "PENSTOCK_SYNCS_TO": str(self.records), "PENSTOCK_SYNCS_IGNORE": ignored,
            "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"}
        self.reset_to({})

    def lose_power(self, chance=None):
        """Drops all that was not synced, or a random part of it. Returns the number of files that have changed."""
        now = {path.name: (str(path.stat().st_ino), path.read_bytes()) for path in self.folder.iterdir()}
        listed = {name: inode for inode, name in map(str.split, (self.records / "names").read_text().splitlines())}
        left = {}
        for name in sorted({*now, *listed}):
            inode, written = now.get(name, (None, b""))
            # A file is created or deleted for certain only when its folder is synced.
            if inode != listed.get(name) and (chance is None or chance.random() < 0.5):
                inode = listed.get(name)
                written = (self.records / f"{inode}.link").read_bytes() if inode else b""
            if inode is None:
                continue
            record = self.records / f"{inode}.synced"
            synced = record.read_bytes() if record.exists() else b""
            # With whole files, the state can be newer than an output file, which is the dangerous case.
            left[name] = chance.choice([synced, written, mixture(synced, written, chance)]) if chance else synced
        self.reset_to(left)
        return sum(left.get(name) != content for name, (_, content) in now.items())

    def reset_to(self, contents):
        for folder in (self.folder, self.records):
            shutil.rmtree(folder)
            folder.mkdir()
        names = ""
        for name, content in contents.items():
            path = self.folder / name
            path.write_bytes(content)
            inode = path.stat().st_ino
            os.link(path, self.records / f"{inode}.link")
            (self.records / f"{inode}.synced").write_bytes(content)
            names += f"{inode} {name}\n"
        (self.records / "names").write_text(names)
