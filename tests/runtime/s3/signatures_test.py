"""Compares the signatures of the store with those of botocore. The mock refuses each request for which they differ."""

import os
import random
import string
import unittest

from servers import SECRET
from store_case import StoreCase

PIECES = [*string.printable, *"+ /%=&?#" * 4, "//", "/../", "/./", "%2B", "%20", "%2f", "ä", "東京", "😀", "\x01", "\x7f"]
ANSWERS = {"begin": "<InitiateMultipartUploadResult><UploadId>1+/=</UploadId></InitiateMultipartUploadResult>",
           "parts": "<ListPartsResult><Part/></ListPartsResult>", "complete": "<CompleteMultipartUploadResult/>",
           "list": "<ListBucketResult/>"}


def serve(request):
    request.answer(200, ANSWERS.get(request.operation, "content"), {"ETag": '"tag"', "x-amz-request-id": "1"})


class Signatures(StoreCase):
    def test_random_keys_queries_and_headers_have_the_signature_of_botocore(self):
        dice = random.Random(int(os.environ.get("PENSTOCK_SEED", "1")))

        def text(pieces=PIECES):
            return "".join(dice.choices(pieces, k=dice.randint(1, 12)))

        self.relay.hook = serve
        for variables in ({}, {"AWS_SESSION_TOKEN": "a+b/c==", "AWS_REGION": "eu-west-1"},
                          {"AWS_ENDPOINT_URL": self.relay.url + "/below/a%20path", "AWS_REGION": "auto"}):
            store = self.tool(**variables)
            for _ in range(60):
                key, etag = text(), text([*"ab+/=-,", " ", "   "])
                path = "s3://bucket/" + key
                upload = {**store.upload(path, key.encode()), "id": text(), "etags": [etag]}
                self.assertTrue(self.relay.log[-1].path.endswith("/bucket/" + key), key)
                store("list", path, one_level=dice.random() < 0.5)
                self.assertEqual(self.relay.log[-1].query["prefix"], key)
                store("read", path, etag=etag, offset=0, size=7, total=7)
                for call in "head", "remove", "is_open", "complete", "abort":
                    store(call, path, upload=upload)
                self.assertEqual(self.relay.log[-1].query["uploadId"], upload["id"])
        self.assertEqual({request.status for request in self.relay.log}, {200})
        self.assertTrue(all("authorization" in request.headers for request in self.relay.log))

    def test_the_mock_refuses_a_wrong_signature(self):
        with self.refusal("secret key from the environment is wrong"):
            self.tool(AWS_SECRET_ACCESS_KEY=SECRET + "x")("head")


if __name__ == "__main__":
    unittest.main()
