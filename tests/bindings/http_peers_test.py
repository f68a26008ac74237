"""What proxies, generated clients and other software send to the HTTP port, and
what they need from it."""

import email.utils
import json
import socket
import time

from fixture import main, unique
from http_fixture import HttpCase, path_of

LINE_ENDS = "a\u2028b\u2029c\u0085d"


class Peers(HttpCase):
    def send(self, request):
        host, port = self.addresses[0].split(":")
        with socket.create_connection((host, port), 90) as client:
            client.sendall(request.encode())
            client.shutdown(socket.SHUT_WR)
            with client.makefile("rb") as reply:
                return reply.read().decode()

    def test_the_syntax_of_requests(self):
        it = path_of(unique(), "register", "k")
        put = f"PUT {it} HTTP/1.1\r\nHost: h\r\n"
        body = "\r\n\r\n1\r\nx\r\n0\r\n\r\n"
        for status, request in (
                (501, put + "Transfer-Encoding: gzip, chunked" + body),
                (501, put + "Transfer-Encoding: gzip\r\n"
                            "Transfer-Encoding: chunked" + body),
                (400, f"PUT {it} 2 HTTP/1.1\r\nHost: h\r\n\r\n"),
                (400, f"PUT {it} HTTP/1.1\r\n\r\n"),
                (400, put + "Host: other\r\n\r\n"),
                (404, f"GET {it} HTTP/1.0\r\n\r\n"),
                (404, f"\r\nGET {it} HTTP/1.1\r\nHost: h\r\n\r\n")):
            self.assertRegex(self.send(request), f"^HTTP/1.1 {status} ",
                             request)
        date = email.utils.parsedate_to_datetime(
            self.api("GET", it).headers["Date"])
        self.assertAlmostEqual(date.timestamp(), time.time(), delta=300)

    def test_a_tag_that_a_proxy_has_changed(self):
        it = path_of(unique(), "json", "k")
        self.api("PUT", it, {})
        for form in '"{}-gzip"', 'W/"{}-zstd"':
            tag = form.format(self.api("GET", it).headers["ETag"].strip('"'))
            self.expect(304, self.api("GET", it, None, {"If-None-Match": tag}))
            self.expect(204, self.api("PUT", it, {}, {"If-Match": tag}))
            self.expect(412, self.api("PUT", it, {}, {"If-Match": tag}),
                        "has changed")
        self.expect(412, self.api("PUT", it, {}, {"If-Match": '"5f3"'}),
                    "proxy")

    def test_json_that_is_framed_by_lines_has_no_other_line_end(self):
        bucket, file = unique(), self.folder / unique("export")
        self.api("PUT", path_of(bucket, "json", LINE_ENDS, w="all"),
                 {"note": LINE_ENDS})
        texts = [self.api("POST", path_of(bucket, "changes"),
                          {"values": True, "follow": False}).body.decode()]
        for command in (["export"], ["json", "export"]):
            texts.append(self.cli(*command, bucket).stdout)
            self.cli(*command, bucket, "--output", file)
            texts.append(file.read_text())
            file.unlink()
        for text in texts:
            self.assertIn(ascii(LINE_ENDS)[1:-1],
                          ascii(list(map(json.loads, text.splitlines()))))

    def test_null_stands_for_a_member_that_is_left_out(self):
        bucket = unique()
        write = {"type": "json", "verb": "write", "bucket": bucket, "key": "k",
                 "value": {"a": 1}, "amount": None, "ttl_ms": None,
                 "batch": None}
        self.expect(200, self.api("POST", "/v1/exec", write))
        self.expect(200, self.api("POST", "/v1/exec",
                                  {"batch": [write], "type": None}))
        it = path_of(bucket, "json", "k")
        self.expect(204, self.api("PATCH", it, [
            {"op": "set", "path": "/b", "value": None, "create": None,
             "from": None, "origins": {}, "atomic": []},
            {"op": "remove", "path": "/a", "value": None}]))
        self.assertEqual(self.api("GET", it).json, {"b": None})

    def test_values_become_atomic_by_the_schema_or_a_parameter(self):
        checked, plain, file = unique(), unique(), self.folder / "schema.json"
        file.write_text(json.dumps({"properties": {"pos": {
            "type": "array", "x-atomic": True, "minItems": 2, "maxItems": 2}}}))
        self.cli("schema", "set", checked, file)
        self.everywhere("schema", "show", checked, printing="x-atomic")
        edit = [{"op": "set", "path": "/pos/0", "value": 7}]
        for bucket, marks in (checked, ""), (plain, "?atomic=/pos"):
            it = path_of(bucket, "json", "k")
            for method in "PUT", "PATCH":
                self.expect(204, self.api("PUT", it, {}))
                self.expect(204, self.api(method, it + marks, {"pos": [1, 2]}))
                self.expect(409, self.api("PATCH", it, edit), "atomic")
                self.assertEqual(self.api("GET", it).json, {"pos": [1, 2]})
        self.expect(422, self.api("PUT", path_of(checked, "json", "k"),
                                  {"pos": [1]}), "minItems")
        it = path_of(plain, "json", "k")
        self.api("PUT", it + "?atomic=/pos", {"pos": {"x": 1, "y": 2}})
        self.expect(400, self.api("PATCH", it + "?atomic=/pos", {"pos": {}}))
        self.expect(204, self.api("PATCH", it, {"pos": {"x": None}}))
        self.assertEqual(self.api("GET", it).json, {"pos": {"y": 2}})


main()
