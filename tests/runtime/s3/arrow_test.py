"""Arrow's wheel contains its own curl and OpenSSL. The tool of this test links Arrow too, and must use neither."""

import re
import unittest

from store_case import StoreCase


class WithArrow(StoreCase):
    def test_the_program_binds_the_libraries_of_the_system(self):
        tool = self.tool(LD_BIND_NOW=1, LD_DEBUG="bindings", LD_DEBUG_OUTPUT=self.folder / "bindings")
        self.assertEqual(tool("head")["etag"], "tag")
        text = (self.folder / f"bindings.{tool.process.pid}").read_text()
        self.assertTrue("/libparquet.so" in text)
        bindings = re.findall(r"binding file (.+) \[0\] to (.+) \[0\]: normal symbol `(\w+)'", text)
        owners = {re.search(r"/(lib\w+)\.so", owner)[1] for user, owner, name in bindings
                  if "/pyarrow/" not in user and re.match(r"curl_|SSL_|EVP_|X509_|ERR_|BIO_|CRYPTO_", name) and ".so" in owner}
        self.assertEqual(owners, {"libcurl", "libssl", "libcrypto"})


if __name__ == "__main__":
    unittest.main()
