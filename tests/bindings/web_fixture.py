"""A cluster with web ports, whose users own the keys {u:SUBJECT} of `notes`."""

import shlex
import subprocess

from fixture import ClusterCase, blocks, harness, unique
from web_cluster import open_web_ports


def make_certificate(folder, host="localhost"):
    """Returns the files of a key and of its self-signed certificate."""
    key, certificate = (folder / unique(it) for it in ("key", "certificate"))
    subprocess.run(
        ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
         "ec_paramgen_curve:P-256", "-noenc", "-subj", f"/CN={host}", "-addext",
         f"subjectAltName=DNS:{host}", "-keyout", key, "-out", certificate],
        check=True, capture_output=True)
    return key, certificate


class WebCase(ClusterCase):
    @classmethod
    def web_settings(cls):
        return {}

    @classmethod
    def make_cluster(cls, **given):
        cluster = super().make_cluster(**given)
        cls.ports = open_web_ports(cluster, **cls.web_settings())
        cls.urls = [f"ws://{port}" for port in cls.ports]
        return cluster

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.grant("{u:$sub}")

    @classmethod
    def grant(cls, prefix, bucket="notes"):
        rule = ("grant", "user/*", "read,list,write,delete", bucket,
                prefix or "--shared")
        harness.wait_until(lambda: cls.cli(*rule, check=False).returncode == 0,
                           "the rule to be accepted")
        cls.everywhere("rights", printing=prefix)

    @classmethod
    def set_up_sharing(cls):
        """Runs the commands of the manual."""
        commands, = blocks("docs/sharing.md", "sh")
        for line in commands.splitlines():
            cls.cli(*shlex.split(line)[1:])
        cls.everywhere("rights", printing="read,delete,list inbox")

    def token_file(self, subject, *options, file=None):
        file = file or self.folder / unique("token")
        aside = self.folder / unique("token")
        aside.write_text(self.cluster.ca("token", subject, *options))
        return aside.replace(file)
