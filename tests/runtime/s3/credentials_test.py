"""Tests the sources of credentials. One mock on loopback plays STS and the services of containers and instances."""

import json
import re
import threading
import time
import unittest
import urllib.parse

from servers import SECRET, Relay, free_port
from store_case import PATH, StoreCase, wait_until

HEAD = {"call": "head", "path": PATH}


def keys(name):
    return f"aws_access_key_id = {name}\naws_secret_access_key = {SECRET}\n"


def signer(request):
    return re.search(r"Credential=([^/]+)", request.headers["authorization"])[1]


def form(request):
    return dict(urllib.parse.parse_qsl(request.body.decode()))


class Credentials(StoreCase):
    def setUp(self):
        super().setUp()
        self.lifetime = 3600
        self.service = self.enterContext(Relay(hook=self.issue))
        self.container = {"AWS_CONTAINER_CREDENTIALS_FULL_URI": self.service.url + "/role"}
        self.web = {"AWS_ROLE_ARN": "arn:web", "AWS_WEB_IDENTITY_TOKEN_FILE": self.file("token", "eyJfirst+token\n")}

    def issue(self, request):
        fields = {"AccessKeyId": f"issued{request.number}", "SecretAccessKey": SECRET,
                  "Expiration": time.strftime("%FT%TZ", time.gmtime(time.time() + self.lifetime))}
        if action := form(request).get("Action"):
            text = "".join(f"<{name}>{value}</{name}>" for name, value in {**fields, "SessionToken": "ses/sion"}.items())
            request.answer(200, f"<{action}Response><{action}Result><Credentials>{text}</Credentials></{action}Result></{action}Response>")
        else:
            texts = {"/latest/api/token": "pass", "/latest/meta-data/iam/security-credentials/": "job\n"}
            request.answer(200, texts.get(request.path) or json.dumps({**fields, "Token": "ses/sion"}))

    def store(self, **variables):
        unset = dict.fromkeys(("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_CONFIG_FILE", "AWS_SHARED_CREDENTIALS_FILE",
                               "AWS_EC2_METADATA_DISABLED"))
        return self.tool(AWS_ENDPOINT_URL_STS=self.service.url, AWS_EC2_METADATA_SERVICE_ENDPOINT=self.service.url, **unset | variables)

    def key_of(self, store):
        store("head")
        return signer(self.relay.log[-1])

    def expire(self):
        self.script(*[lambda request: request.fail(400, "ExpiredToken")] * 2)  # A GET follows the HEAD.

    def hold_service(self):
        door = threading.Event()
        self.addCleanup(door.set)
        self.service.hook = lambda request: (door.wait(), self.issue(request))
        return door

    def test_each_source_wins_over_the_earlier_ones(self):
        self.assertEqual(self.key_of(self.store(**self.container)), "issued0")
        config = "[default]\naws_session_token = old\n" + keys("config")
        self.file(".aws/config", config)
        self.assertEqual(self.key_of(self.store(**self.container)), "config")
        output = self.file("my keys", json.dumps({"Version": 1, "AccessKeyId": "process", "SecretAccessKey": SECRET}))
        self.file(".aws/config", config + f'credential_process = cat "{output}"')
        self.assertEqual(self.key_of(self.store()), "process")
        self.file(".aws/credentials", "[default]\n" + keys("file") + "[work]\n" + keys("work"))
        self.assertEqual(self.key_of(self.store()), "file")
        self.assertNotIn("x-amz-security-token", self.relay.log[-1].headers)
        self.assertEqual(self.key_of(self.store(AWS_PROFILE="work")), "work")
        self.assertEqual(self.key_of(self.store(**self.web)), "issued1")
        self.assertEqual(self.key_of(self.store(AWS_ACCESS_KEY_ID="variable", AWS_SECRET_ACCESS_KEY=SECRET, **self.web)), "variable")

    def test_a_broken_profile_does_not_lead_to_another_identity(self):
        for lines, cause in (("sso_session = work", "sso_session.*export-credentials"), ("aws_access_key_id = a", "only one of"),
                             ("role_arn = a\nmfa_serial = b", "mfa_serial"), ("role_arn = a", "needs either"),
                             ("role_arn = a\nsource_profile = default", "cycle"),
                             ("role_arn = a\ncredential_source = Environment", "has none"),
                             (f"credential_process = false {SECRET}", "exited with status 1"),
                             (f"credential_process = echo {SECRET}", "no valid AccessKeyId")):
            self.file(".aws/config", "[default]\n" + lines)
            with self.refusal(cause):
                self.store(**self.container)("head")
        self.assertEqual(self.service.log + self.relay.log, [])

    def test_roles_form_a_chain(self):
        self.file(".aws/config", "[default]\nrole_arn = arn:b\nsource_profile = a\nexternal_id = shop\n"
                                 "[profile a]\nrole_arn = arn:a\nsource_profile = user\n[profile user]\n" + keys("user"))
        self.assertEqual(self.key_of(self.store()), "issued1")
        self.assertEqual([(signer(each), form(each)["RoleArn"], form(each).get("ExternalId")) for each in self.service.log],
                         [("user", "arn:a", None), ("issued0", "arn:b", "shop")])

    def test_the_instance_is_asked_only_on_request(self):
        with self.refusal("has no credentials"):
            self.store()("head")
        with self.refusal("AWS_EC2_METADATA_DISABLED"):
            self.store(PENSTOCK_S3_CREDENTIALS="instance", AWS_EC2_METADATA_DISABLED="true")("head")
        self.assertEqual(self.key_of(self.store(PENSTOCK_S3_CREDENTIALS="instance")), "issued2")
        self.assertEqual([(each.method, each.headers.get("x-aws-ec2-metadata-token")) for each in self.service.log],
                         [("PUT", None), ("GET", "pass"), ("GET", "pass")])
        self.assertEqual(self.service.log[-1].path, "/latest/meta-data/iam/security-credentials/job")

    def test_a_renewal_reads_the_token_file_again(self):
        # See apache/doris#66554 and aws/aws-sdk-js-v3#2297.
        stores = self.store(**self.web), self.store(AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE=self.folder / "token", **self.container)
        self.assertEqual([self.key_of(store) for store in stores], ["issued0", "issued1"])
        self.file("token", "second")
        for store, key in zip(stores, ("issued2", "issued3"), strict=True):
            self.expire()
            self.assertEqual(self.key_of(store), key)
            self.assertEqual(self.relay.log[-1].headers["x-amz-security-token"], "ses/sion")
        self.assertEqual([each.headers.get("authorization") or form(each)["WebIdentityToken"] for each in self.service.log],
                         ["eyJfirst+token"] * 2 + ["second"] * 2)

    def test_rotated_keys_in_a_file_are_found(self):
        self.file(".aws/credentials", "[default]\n" + keys("old"))
        store = self.store()
        self.assertEqual(self.key_of(store), "old")
        self.file(".aws/credentials", "[default]\n" + keys("new"))
        self.script(*[lambda request: request.fail(403, "InvalidAccessKeyId")] * 2)
        self.assertEqual(self.key_of(store), "new")

    def test_a_refusal_that_outlasts_three_renewals_is_an_error(self):
        for status, code in (403, "SignatureDoesNotMatch"), (403, "InvalidAccessKeyId"), (400, "InvalidToken"), (400, "ExpiredToken"):
            for attempts in 1, None:
                self.service.log.clear()
                self.relay.hook = lambda request, failure=(status, code): request.fail(*failure)
                with self.refusal(code):
                    self.store(AWS_MAX_ATTEMPTS=attempts, **self.web)("remove")
                self.assertEqual(len(self.service.log), 4)
            self.script(*[self.relay.hook] * 3)
            self.store(AWS_MAX_ATTEMPTS=1, **self.web)("remove")

    def test_an_expired_token_is_an_outage_only_if_it_can_be_renewed(self):
        self.relay.hook = lambda request: request.fail(400, "ExpiredToken")
        variables = {"AWS_ACCESS_KEY_ID": "variable", "AWS_SECRET_ACCESS_KEY": SECRET, "AWS_SESSION_TOKEN": "old"}
        with self.refusal("from the environment has expired"):
            self.store(**variables)("head")
        self.file(".aws/credentials", "[default]\naws_session_token = old\n" + keys("file"))
        with self.outage("has expired"):
            self.store(AWS_MAX_ATTEMPTS=1)("head")

    def test_credentials_are_renewed_without_a_refusal(self):
        self.lifetime = 2
        store = self.store(**self.web)
        wait_until(lambda: self.key_of(store) == "issued1")

    def test_threads_share_one_fetch(self):
        self.service.delay = 0.1
        self.store(**self.web)("threads", calls=[HEAD] * 32)
        self.assertEqual([signer(request) for request in self.relay.log], ["issued0"] * 32)

    def test_a_failure_of_the_service_is_retried_or_explained(self):
        self.service.hook = lambda request: self.issue(request) if request.number else request.answer(503)
        self.assertEqual(self.key_of(self.store(**self.web)), "issued1")
        self.service.hook = lambda request: request.answer(
            403, "<ErrorResponse><Error><Code>AccessDenied</Code><Message>eyJfirst+token</Message></Error></ErrorResponse>")
        with self.refusal(r"role 'arn:web': HTTP 403 AccessDenied: \*\*\*$"):
            self.store(**self.web)("head")

    def test_a_silent_service_times_out(self):
        self.hold_service()
        with self.outage("container's role.*silent for 5 s"):
            self.store(AWS_MAX_ATTEMPTS=1, **self.container)("head")

    def test_a_proxy_does_not_see_the_credentials_of_the_container(self):
        store = self.store(http_proxy=self.relay.url, AWS_ENDPOINT_URL=f"http://127.0.0.1:{free_port()}", **self.container)
        self.assertEqual(self.key_of(store), "issued0")

    def test_a_stop_ends_the_wait_for_credentials(self):
        self.hold_service()
        store = self.store(**self.web)
        store.begin("threads", calls=[HEAD] * 8)
        wait_until(lambda: self.service.log)
        store.stop()
        self.assertEqual(store.result(), [{"outage": f"cannot look up '{PATH}': the request was stopped"}] * 8)

    def test_the_stop_of_one_thread_does_not_fail_another(self):
        door = self.hold_service()
        store = self.store(AWS_MAX_ATTEMPTS=1, **self.web)
        store.begin("threads", calls=[HEAD] * 4 + [{**HEAD, "ignores_stop": True}])
        wait_until(lambda: self.service.log)
        store.stop()
        door.set()
        self.assertIn("result", store.result()[-1])

    def test_a_stop_ends_a_credential_process(self):
        self.file(".aws/config", "[default]\ncredential_process = touch ~/started; sleep 3600")
        store = self.store(LONG_TIMEOUTS="1")
        store.begin("head")
        wait_until((self.folder / "started").exists)
        self.assert_stops(store)


if __name__ == "__main__":
    unittest.main()
