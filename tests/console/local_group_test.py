"""With `local_group`, the plaintext ports serve only a group's accounts."""

import grp
import os
import pwd
import socket

from console_case import harness, main
from cluster import free_port
from scenario import Scenario

NOBODY = pwd.getpwnam("nobody")
GREETINGS = {"http": b"GET /v1/openapi.json HTTP/1.0\r\n\r\n",
             "redis": b"PING\r\n"}


def socket_of(user):
    """The kernel records whose it is when it is created."""
    os.seteuid(user)
    try:
        return socket.socket()
    finally:
        os.seteuid(0)


class LocalGroup(Scenario):
    def start_with(self, group):
        self.node, = self.prepare("a", "", secured=False)
        self.ports = {it: free_port(self.cluster.taken) for it in GREETINGS}
        self.configure(self.node, local_group=group, **{
            f"{name}_listen": f"127.0.0.1:{port}"
            for name, port in self.ports.items()})
        self.enterContext(self.cluster)

    def connect(self, user, port):
        client = self.enterContext(socket_of(user))
        client.settimeout(harness.limit(10))
        client.connect(("127.0.0.1", port))
        return client

    def ports_that_answer(self, user):
        def answers(name):
            client = self.connect(user, self.ports[name])
            try:
                client.sendall(GREETINGS[name])
                return client.recv(1) != b""
            except ConnectionError:
                return False

        return list(filter(answers, GREETINGS))

    def test_another_account_is_refused_at_every_port(self):
        self.start_with(grp.getgrgid(0).gr_name)
        self.assertEqual(self.ports_that_answer(0), list(GREETINGS))
        self.assertEqual(self.ports_that_answer(NOBODY.pw_uid), [])
        for refusals, address in enumerate(
                (self.node.address, self.node.peer_address), 2):
            client = self.connect(NOBODY.pw_uid, int(address.split(":")[1]))
            self.assertEqual(client.recv(1), b"")
            self.wait(lambda: self.node.log_tail(50).count("adduser nobody")
                      == refusals, "the reason in the log")

    def test_a_member_is_served(self):
        self.start_with(grp.getgrgid(NOBODY.pw_gid).gr_name)
        self.assertEqual(self.ports_that_answer(NOBODY.pw_uid), list(GREETINGS))


if os.geteuid() != 0:
    harness.skip("only root can connect as another account")
main()
