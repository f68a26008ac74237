"""Certificates of any age, from the built-in CA or another one."""

import subprocess
import tempfile
import time
from pathlib import Path

HOUR, DAY = 3600, 86400
CONFIG = """\
[own]
database = index
new_certs_dir = .
default_md = sha256
serial = serial
policy = any
[any]
organizationName = optional
commonName = optional
[leaf]
extendedKeyUsage = serverAuth,clientAuth
subjectAltName = """


def openssl(command, *files, folder=None):
    done = subprocess.run(["openssl", *command.split(), *files], cwd=folder,
                          capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout


def other_authority(folder):
    """Returns the file with its key and certificate."""
    file = folder / "other.key"
    file.write_text(openssl("req -x509 -newkey rsa:2048 -nodes -days 3650 "
                            "-subj /CN=other -keyout -"))
    return file


def reissue(identity, authority, *, age, left):
    """Replaces the certificate and the trusted root in the file `identity`.
    The times are in seconds."""
    begin, end = (time.strftime("%y%m%d%H%M%SZ", time.gmtime(time.time() + it))
                  for it in (-age, left))
    names = openssl("x509 -noout -ext subjectAltName -in", identity)
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "index").touch()
        Path(folder, "config").write_text(CONFIG + names.splitlines()[1])
        openssl("x509 -x509toreq -out request -in", identity, "-key", identity,
                folder=folder)
        leaf = openssl("ca -batch -notext -config config -name own -rand_serial"
                       " -preserveDN -extensions leaf -in request "
                       f"-startdate {begin} -enddate {end} -cert", authority,
                       "-keyfile", authority, folder=folder)
    Path(identity).write_text(
        openssl("pkey -in", identity) + leaf + openssl("x509 -in", authority))
