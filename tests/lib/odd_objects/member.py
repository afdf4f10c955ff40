# SPDX-License-Identifier: Apache-2.0
"""A user with a kubeconfig of `tripod user create`, who calls the masters by HTTPS and gRPC."""
import base64
import collections
import http.client
import json
import pathlib
import ssl
import tempfile
import time

import grpc
import yaml
from cluster import Api, Finding

TIMEOUT_S = 30


class Member(Api):
    def __init__(self, kubeconfig):
        def find(section, name):
            return next(item[section] for item in config[section + "s"] if item["name"] == name)

        config = yaml.safe_load(pathlib.Path(kubeconfig).read_text())
        context = find("context", config["current-context"])
        cluster, user = find("cluster", context["cluster"]), find("user", context["user"])
        authority, key, certificate = map(base64.b64decode, (
            cluster["certificate-authority-data"], user["client-key-data"], user["client-certificate-data"]))
        self.namespace, self.address = context.get("namespace"), cluster["server"].removeprefix("https://")
        self.tls = ssl.create_default_context(cadata=authority.decode())
        with tempfile.NamedTemporaryFile() as identity:
            identity.write(certificate + key)
            identity.flush()
            self.tls.load_cert_chain(identity.name)
        self.credentials = grpc.ssl_channel_credentials(authority, key, certificate)
        self.codes = collections.Counter()
        super().__init__()

    def connect(self):
        return http.client.HTTPSConnection(self.address, context=self.tls, timeout=TIMEOUT_S)

    def open_channel(self, address=None, credentials=None):
        return grpc.secure_channel(address or self.address, credentials or self.credentials, [("grpc.enable_http_proxy", 0)])

    def may(self, **right):
        status, review = self.call("POST", "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews", {"spec": {"resourceAttributes": right}})
        if status != 201:
            raise Finding(f"cannot review a right: {status}")
        return json.loads(review)["status"]["allowed"]

    def check(self):
        """A user cannot observe the daemons."""

    def settle(self):
        time.sleep(0.2)
