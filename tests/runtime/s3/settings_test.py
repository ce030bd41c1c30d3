"""Tests the addresses that follow from the settings. The tool only computes them, and sends no request."""

import unittest

from store_case import PATH, StoreCase

CONFIG = """\ufeff# This file comes from Windows.\r
[default]\r
region = eu-west-1\r
[profile   own] ; This is a comment.
  endpoint_url=http://profile/
  services = mine
[services mine]
s3 =
  endpoint_url = http://service:9000/base/
"""


class Addresses(StoreCase):
    def url(self, path=PATH, call="url", **variables):
        return self.tool(**{"AWS_ENDPOINT_URL": None, "AWS_REGION": None, "AWS_CONFIG_FILE": None, **variables})(call, path)

    def test_aws_gets_the_bucket_in_the_host_if_it_fits(self):
        self.assertEqual(self.url(), "https://bucket.s3.us-east-1.amazonaws.com/key")
        for bucket in ("a.b", "Old_Name"):
            self.assertEqual(self.url(f"s3://{bucket}/key"), f"https://s3.us-east-1.amazonaws.com/{bucket}/key")
        self.assertEqual(self.url(call="sts_url", AWS_REGION="cn-north-1"), "https://sts.cn-north-1.amazonaws.com.cn/")
        self.assertEqual(self.url(AWS_USE_FIPS_ENDPOINT="true", AWS_USE_DUALSTACK_ENDPOINT="TRUE"),
                         "https://bucket.s3-fips.dualstack.us-east-1.amazonaws.com/key")

    def test_each_setting_wins_over_the_earlier_ones(self):
        self.file(".aws/config", CONFIG)
        variables = {}
        for name, value, expected in (
                ("AWS_REGION", "", ".eu-west-1."), ("AWS_DEFAULT_REGION", "eu-west-2", ".eu-west-2."),
                ("AWS_REGION", "eu-west-3", ".eu-west-3."), ("AWS_PROFILE", "own", "http://service:9000/base/bucket/key"),
                ("AWS_ENDPOINT_URL", "HTTPS://all:443", "https://all/bucket/key"),
                ("AWS_ENDPOINT_URL_S3", "http://[::1]:9", "http://[::1]:9/bucket/key"),
                ("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS", "true", ".amazonaws.com/key")):
            variables[name] = value
            self.assertIn(expected, self.url(**variables))
        self.assertEqual(self.url(call="sts_url", AWS_PROFILE="own"), "http://profile/")

    def test_an_invalid_setting_is_named_without_its_password(self):
        for name, value in (("AWS_ENDPOINT_URL", "localhost:9000"), ("AWS_ENDPOINT_URL", "http://me:hunter2@localhost"),
                            ("AWS_REGION", "EU (Ireland)"), ("AWS_MAX_ATTEMPTS", "0"), ("AWS_PROFILE", "missing")):
            with self.refusal(f"^(?!.*hunter2).*{name}"):
                self.url(**{name: value})
        with self.refusal("^(?!.*hunter2).*config' is invalid"):
            self.url(AWS_CONFIG_FILE=self.file("config", "[default]\nhunter2\n"))

    def test_credentials_of_a_container_do_not_cross_a_network_without_tls(self):
        with self.refusal("Use https"):
            self.url(call="container_url", AWS_CONTAINER_CREDENTIALS_FULL_URI="http://agent.invalid/role")


if __name__ == "__main__":
    unittest.main()
