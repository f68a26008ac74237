"""A cluster with HTTP ports and web ports, and a client whose responses are all
validated against the OpenAPI description."""

import http.client
import json
import re
import subprocess
from dataclasses import dataclass
from urllib.parse import quote, urlencode

from fixture import ROOT
from cluster import free_port
from web_fixture import WebCase

DESCRIPTION = json.loads((ROOT / "src/http/openapi.json").read_text())
VALIDATE = """import json, sys, jsonschema
components, cases = json.load(sys.stdin)
for where, schema, value in cases:
    validator = jsonschema.Draft4Validator({**schema, "components": components})
    for error in validator.iter_errors(value):
        sys.exit(f"{where}: {error.message}"[:1000])
"""
OUR_HEADERS = ("ETag", "Dovetail-Session", "Dovetail-Expires-Ms")


def resolved(part):
    if "$ref" not in part:
        return part
    kind, name = part["$ref"].split("/")[-2:]
    return DESCRIPTION["components"][kind][name]


def closed(schema):
    """So that a member which the description lacks is an error."""
    if not isinstance(schema, dict):
        return list(map(closed, schema)) if isinstance(schema, list) else schema
    more = {"additionalProperties": False} if "properties" in schema else {}
    return {**{name: closed(it) for name, it in schema.items()}, **more}


def operations():
    return {operation["operationId"]: (method.upper(), path, operation)
            for path, methods in DESCRIPTION["paths"].items()
            for method, operation in methods.items() if method != "parameters"}


def responses_of(method, target):
    for its_method, path, operation in operations().values():
        pattern = path.replace("{bucket}", "[^/]*").replace("{key}", ".*")
        if its_method == method.replace("HEAD", "GET") and re.fullmatch(
                pattern, target.split("?")[0]):
            return operation["responses"]
    return {"default": {"$ref": "#/components/responses/Problem"}}


def path_of(bucket, *rest, **parameters):
    parts = "/".join(quote(it, safe="") for it in (bucket, *rest))
    return f"/v1/buckets/{parts}" + "?" * bool(parameters) + urlencode(
        parameters)


@dataclass
class Reply:
    status: int
    headers: http.client.HTTPMessage
    body: bytes

    @property
    def json(self):
        return json.loads(self.body)


class Api:
    """One connection. `cases` collects what is to be validated."""

    def __init__(self, address, cases, token=None, tls=None):
        self.connection = (
            http.client.HTTPSConnection(address, timeout=90, context=tls)
            if tls else http.client.HTTPConnection(address, timeout=90))
        self.cases = cases
        self.headers = {"Authorization": f"Bearer {token}"} if token else {}

    def close(self):
        self.connection.close()

    def begin(self, method, target, body=None, headers=()):
        all_headers = dict(self.headers)
        if isinstance(body, (dict, list)):
            body = json.dumps(body).encode()
            all_headers["Content-Type"] = "application/json"
        self.connection.request(method, target, body,
                                {**all_headers, **dict(headers)})
        response = self.connection.getresponse()
        described = responses_of(method, target)
        described = resolved(described[
            "default" if response.status >= 400 else str(response.status)])
        for name in OUR_HEADERS:
            assert name not in response.headers or response.status == 304 or (
                name in described["headers"]), name
        kind = response.headers["Content-Type"]
        assert (kind is None) == ("content" not in described), kind
        return response, described["content"][kind] if kind else {}

    def __call__(self, method, target, body=None, headers=()):
        response, content = self.begin(method, target, body, headers)
        reply = Reply(response.status, response.headers, response.read())
        where = f"{method} {target[:80]}"
        if "x-item-schema" in content:
            self.cases += [(where, content["x-item-schema"], json.loads(line))
                           for line in reply.body.splitlines()]
        elif "$ref" in content.get("schema", {}) and method != "HEAD":
            self.cases.append((where, content["schema"], reply.json))
            if reply.status >= 400:
                assert reply.json["status"] == reply.status
                assert reply.json["maybe"] == (reply.status == 424)
        return reply

    def events(self, bucket, **body):
        response, content = self.begin("POST", path_of(bucket, "changes"), body)
        assert response.status == 200, response.read()
        for line in response:
            event = json.loads(line)
            self.cases.append(("an event", content["x-item-schema"], event))
            yield event


class HttpCase(WebCase):
    settings = 'plain = "loopback"'

    @classmethod
    def make_cluster(cls, **given):
        cluster = super().make_cluster(**given)
        cls.addresses = [f"127.0.0.1:{free_port(cluster.taken)}"
                         for _ in cluster.nodes]
        for node, address in zip(cluster.nodes, cls.addresses):
            node.environment["DOVETAILD_HTTP_LISTEN"] = address
            cluster.ca("issue", "node", node.name, "--host", "127.0.0.1")
        return cluster

    def setUp(self):
        self.cases = []
        self.addCleanup(self.validate)
        self.api = self.connect()

    def connect(self, node=0, **given):
        addresses = self.ports if "token" in given else self.addresses
        api = Api(addresses[node], self.cases, **given)
        self.addCleanup(api.close)
        return api

    def token(self, subject, *options):
        return self.cluster.ca("token", subject, *options).strip()

    def validate(self):
        done = subprocess.run(
            ["/usr/bin/python3", "-c", VALIDATE], capture_output=True,
            input=json.dumps([closed(DESCRIPTION["components"]), self.cases]),
            text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)

    def expect(self, status, reply, saying=""):
        self.assertEqual(reply.status, status, reply.body[:500])
        self.assertIn(saying.encode(), reply.body)
        return reply
