"""Tests the store with MinIO and SeaweedFS, which both check signatures."""

import gzip
import json
import random
import threading
import time
import unittest
from pathlib import Path

from servers import LIBCURL, Minio, Seaweed, needs_libcurl, require_servers
from store_case import StoreCase, digest, wait_until

CONTENT = random.Random(1).randbytes(1 << 20)


def drop(request):
    request.drop_answer = True


class OnServer(StoreCase):
    def setUp(self):
        super().setUp()
        self.bucket = self.server.new_bucket()
        self.root = f"s3://{self.bucket}/"
        self.path = self.root + "key"
        self.store = self.tool()

    def put(self, content=CONTENT, **options):
        """Returns the arguments that read the whole object."""
        return {"path": self.path, "etag": self.server.put(self.bucket, "key", content, **options), "offset": 0, "size": len(content),
                "total": len(content)}

    def check_round_trip(self, store, key, content=b"content"):
        path = self.root + key
        upload = store.upload(path, content)
        self.assertTrue(store("is_open", upload=upload))
        self.assertIsNone(store("head", path))
        self.assertEqual(store("complete", upload=upload), "done")
        self.assertFalse(store("is_open", upload=upload))
        self.assertEqual(digest(self.server.get(self.bucket, key)), digest(content))
        info = store("head", path)
        self.assertEqual((info["size"], info["mark"]), (len(content), upload["mark"]))
        self.assertAlmostEqual(info["modified"], time.time(), delta=600)
        self.assertEqual(store("list", path), [{**info, "mark": ""}])
        if content:
            self.assertEqual(store("read", path, etag=info["etag"], offset=1, size=len(content) - 2, total=len(content)),
                             digest(content[1:-1]))
        for _ in range(2):
            store("remove", path)
        self.assertEqual(store.paths(path), [])


class EachServer:
    def test_objects_of_each_size_are_written_and_read(self):
        for content in (b"", CONTENT * 8, random.Random(2).randbytes((16 << 20) + 1)):
            self.check_round_trip(self.store, str(len(content)), content)

    def test_keys_may_have_special_characters(self):
        # The first two kinds of keys have failed in DuckDB: see duckdb/duckdb#5502 and #3830.
        for key in ("day=2022-11-26/13:51:14+00:00.parquet", "trip data/a b", "100%/%2F%20%", "?a=b&c#d", "Köln/東京😀",
                    "<&>'\"*~[]{}", "tab\t\x01\r\nend", " "):
            with self.subTest(key):
                self.check_round_trip(self.store, key)

    def test_one_level_has_folders_in_place_of_their_objects(self):
        for key in ("in/a", "in/b c+/d", "in/b c+/e/f", "inner"):
            self.server.put(self.bucket, key, b"1")
        self.assertEqual(self.store.paths(self.root + "in/", one_level=True), [self.root + "in/a", self.root + "in/b c+/"])
        self.assertEqual(len(self.store.paths(self.root)), 4)

    def test_a_listing_continues_after_a_thousand_keys(self):
        keys = [f"a+b c=é/{number:04}" for number in range(1003)]
        for key in keys:
            self.server.put(self.bucket, key, b"")
        self.assertEqual(self.store.paths(self.root), [self.root + key for key in keys])
        self.assertEqual(len(self.store.paths(self.root, limit=3)), 3)
        self.assertEqual(len(self.relay.log), 3)

    def test_a_replaced_or_removed_object_is_not_read(self):
        old = {**self.put(), "offset": 100, "size": 10}
        for content in (CONTENT[::-1], b"short"):
            self.put(content)
            self.assertIsNone(self.store("read", **old))
        self.server.delete(self.bucket, "key")
        self.assertIsNone(self.store("read", **old))

    def test_a_content_encoding_is_not_decoded(self):
        # See iterate-ch/cyberduck#12767.
        packed = gzip.compress(b"row\n" * 1000)
        self.assertEqual(self.store("read", **self.put(packed, ContentEncoding="gzip")), digest(packed))

    def test_a_read_survives_faults(self):
        self.script(lambda request: setattr(request, "cut_after", 1000), drop, lambda request: request.fail(503, "SlowDown"))
        self.assertEqual(self.store("read", **self.put()), digest(CONTENT))

    def test_a_completion_overwrites_only_on_request(self):
        upload = self.store.upload(self.path, b"new")
        self.put(b"old")
        self.assertEqual(self.store("complete", upload=upload), "taken")
        self.assertEqual(self.server.get(self.bucket, "key"), b"old")
        self.assertTrue(self.store("is_open", upload=upload))
        self.assertEqual(self.store("complete", upload=upload, replaces=True), "done")
        self.assertEqual(self.server.get(self.bucket, "key"), b"new")

    def test_the_check_of_the_condition_needs_one_request_and_changes_nothing(self):
        upload = self.store.upload(self.path, b"new")
        self.store("complete", upload=upload)
        self.relay.log.clear()
        for _ in range(2):
            self.store("check_exclusion", upload=upload)
        self.assertEqual([request.status for request in self.relay.log], [412])
        self.assertEqual(self.server.get(self.bucket, "key"), b"new")

    def test_an_upload_is_completed_only_once(self):
        upload = self.store.upload(self.path, b"new")
        self.script(drop, operation="complete")
        self.store("complete", upload=upload)
        self.store("abort", upload=upload)
        self.assertEqual(self.server.get(self.bucket, "key"), b"new")
        self.server.delete(self.bucket, "key")
        self.assertEqual(self.store("complete", upload=upload), "lost")

    def test_damaged_and_aborted_uploads_are_told_apart(self):
        upload = self.store.upload(self.path, b"new")
        self.assertEqual(self.store("complete", upload={**upload, "etags": ["0" * 32]}), "lost")
        self.store("abort", upload=upload)
        self.assertFalse(self.store("is_open", upload=upload))
        self.assertEqual(self.store("complete", upload=upload), "lost")

    def test_a_lost_or_corrupted_part_is_sent_again(self):
        self.script(drop, lambda request: setattr(request, "body", request.body[::-1]), operation="part")
        self.check_round_trip(self.store, "key", CONTENT)

    def test_a_check_and_a_failed_upload_leave_nothing_behind(self):
        self.store("check_upload", self.path)
        self.script(lambda request: request.fail(403, "AccessDenied"), operation="part")
        with self.refusal("s3:PutObject"):
            self.store.upload(self.path, CONTENT)
        wait_until(lambda: not self.server.uploads(self.bucket))
        self.assertEqual(self.server.keys(self.bucket), [])

    def test_errors_name_wrong_credentials(self):
        for variables, cause in (({"AWS_ACCESS_KEY_ID": "UNKNOWNKEY"}, "does not know the access key from the environment"),
                                 ({"AWS_SECRET_ACCESS_KEY": "x7x7x7x7x7"}, "secret key from the environment is wrong"),
                                 ({"PENSTOCK_S3_CREDENTIALS": "anonymous"}, "anonymous access is denied")):
            store = self.tool(**variables)
            for call in ("head", "list", "check_upload"):
                with self.subTest(call), self.refusal(f"'{self.path}': .*{cause}"):
                    store(call, self.path)

    def test_a_missing_bucket_is_no_empty_listing(self):
        with self.refusal("bucket does not exist"):
            self.store("list", "s3://missing/")


class OnMinio(EachServer, OnServer):
    @classmethod
    def setUpClass(cls):
        cls.server = cls.enterClassContext(Minio(region="eu-west-1"))

    def test_a_read_and_an_upload_survive_a_restart_of_the_server(self):
        store = self.tool(self.server, AWS_MAX_ATTEMPTS=100)
        whole = self.put()
        upload = store.upload(self.root + "other", b"new")
        self.server.kill()
        store.begin("read", **whole)
        self.server.start()
        self.assertEqual(store.result(), digest(CONTENT))
        self.assertEqual(store("complete", upload=upload), "done")

    def test_later_threads_reuse_the_connections(self):
        whole = self.put()
        together = threading.Barrier(64)
        self.relay.hook = lambda _: together.wait()
        calls = [{**whole, "call": "read", "offset": i, "size": 8192} for i in range(64)]
        for _ in range(2):
            self.assertEqual(self.store("threads", calls=calls), [{"result": digest(CONTENT[i:i + 8192])} for i in range(64)])
        self.assertEqual(len({request.connection for request in self.relay.log}), 64)

    def test_a_wrong_region_is_named_and_a_missing_one_is_found(self):
        for call in ("head", "list"):
            with self.refusal("not in the region us-west-2.*AWS_REGION=eu-west-1"):
                self.tool(AWS_REGION="us-west-2")(call, self.path)
        self.check_round_trip(self.tool(AWS_REGION=None), "key")

    @needs_libcurl(7, 85)
    def test_the_bucket_may_be_in_the_host_name(self):
        # libcurl itself resolves all names below localhost to loopback.
        config = self.file("config", "[default]\ns3 =\n  addressing_style = virtual\n")
        self.check_round_trip(self.tool(AWS_CONFIG_FILE=config, AWS_ENDPOINT_URL=f"http://localhost:{self.relay.port}"), "a b")
        self.assertEqual(self.relay.log[0].headers["host"], f"{self.bucket}.localhost:{self.relay.port}")

    def test_a_bucket_with_object_lock_accepts_uploads(self):
        bucket = self.server.new_bucket(ObjectLockEnabledForBucket=True)
        self.server.client.put_object_lock_configuration(Bucket=bucket, ObjectLockConfiguration={
            "ObjectLockEnabled": "Enabled", "Rule": {"DefaultRetention": {"Mode": "GOVERNANCE", "Days": 1}}})
        self.assertEqual(self.store("complete", upload=self.store.upload(f"s3://{bucket}/key", b"new")), "done")

    def test_a_public_bucket_is_read_unsigned(self):
        rule = {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": f"arn:aws:s3:::{self.bucket}/*"}
        self.server.client.put_bucket_policy(Bucket=self.bucket, Policy=json.dumps({"Version": "2012-10-17", "Statement": [rule]}))
        self.assertEqual(self.tool(PENSTOCK_S3_CREDENTIALS="anonymous")("read", **self.put()), digest(CONTENT))
        self.assertNotIn("authorization", self.relay.log[0].headers)

    def test_a_role_of_a_real_token_service_signs_requests(self):
        keys = self.server.environment()
        config = self.file("config", "[default]\nrole_arn = arn:aws:iam::1:role/job\nsource_profile = default\n" +
                           "".join(f"{name} = {keys[name]}\n" for name in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY")))
        self.check_round_trip(self.tool(AWS_CONFIG_FILE=config, AWS_ACCESS_KEY_ID=None, AWS_SECRET_ACCESS_KEY=None), "key")
        self.assertIn("x-amz-security-token", self.relay.log[-1].headers)

    def test_https_to_a_plain_server_is_explained(self):
        with self.refusal("begin its URL with http://"):
            self.tool(AWS_ENDPOINT_URL=f"https://127.0.0.1:{self.server.port}")("head")


class OnSeaweed(EachServer, OnServer):
    """Its server starts first, and warms up during the tests with MinIO."""


def setUpModule():
    OnSeaweed.server = unittest.enterModuleContext(Seaweed())


class WithTls(OnServer):
    @classmethod
    def setUpClass(cls):
        cls.server = cls.enterClassContext(Minio(tls=True))

    def test_all_connections_share_one_reading_of_the_bundle(self):
        bundle = self.folder / "bundle"
        bundle.symlink_to(self.server.certificate)
        store = self.tool(self.server, AWS_CA_BUNDLE=bundle)
        self.check_round_trip(store, "key", CONTENT)
        if LIBCURL and not Path(LIBCURL, "lib/libssl.so.3").exists():
            self.skipTest("this libcurl has another OpenSSL, so it reads the bundle itself")
        bundle.unlink()
        self.assertEqual(store("threads", calls=[{"call": "read", **self.put()}] * 16), [{"result": digest(CONTENT)}] * 16)

    @needs_libcurl(7, 77)  # It resolves localhost by itself.
    def test_a_wrong_authority_or_host_is_refused(self):
        other_host = {"AWS_CA_BUNDLE": self.server.certificate, "AWS_ENDPOINT_URL": f"https://localhost:{self.server.port}"}
        for variables in ({}, other_host, {"AWS_CA_BUNDLE": self.folder / "missing"}):
            with self.refusal("certificate.*AWS_CA_BUNDLE"):
                self.tool(self.server, **variables)("head", self.path)


if __name__ == "__main__":
    require_servers()
    unittest.main()
