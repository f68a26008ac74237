"""A by_hand.Site with mutual TLS, on which commands run as the admin."""

import os


def found(site, machines, flags=""):
    site.run("", f"ca init prod {' '.join(machines)}")
    os.environ["DOVETAIL_IDENTITY"] = os.path.abspath("prod-ca/admin.pem")
    for machine in machines:
        site.start(machine, f"--identity prod-ca/{machine}.pem {flags} "
                   + site.members(machines) * (len(machines) > 1))
    site.await_founding(*machines)


def client(site, name, *grants):
    """Returns the flag with which a command runs as that client."""
    site.run("", f"ca issue client {name}")
    for grant in grants:
        site.run("a", f"grant client/{name} {grant}")
    for machine in site.processes:
        site.soon(machine, "rights",
                  "(?s)" + f"client/{name}.*" * len(grants))
    return f"--identity prod-ca/client-{name}.pem"


def forget_identity():
    os.environ.pop("DOVETAIL_IDENTITY", None)
