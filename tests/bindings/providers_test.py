"""The settings in web.md admit tokens in the shape of each provider's, and
refuse those of another application. The providers are imitated."""

import tempfile
import unittest
from pathlib import Path

from fixture import BIN, dovetail, harness, main
from cluster import Cluster
from identity_provider import IdentityProvider
from web_cluster import open_web_ports

COGNITO = "https://cognito-idp.eu-west-1.amazonaws.com/pool"
ENTRA = "https://login.microsoftonline.com/{}/v2.0"
GOOGLE = "https://accounts.google.com"
# The settings, the claims that log in, and those that do not.
PROVIDERS = {
    "Cognito": (
        {"jwt_issuer": COGNITO, "jwt_audience_claim": "client_id"},
        [{"iss": COGNITO, "client_id": "app", "token_use": "access"}],
        [{"iss": COGNITO, "client_id": "other"}]),
    "Clerk": (
        {"jwt_issuer": "https://clerk.example.com", "jwt_audience_claim": "azp",
         "jwt_audience": "https://example.com"},
        [{"iss": "https://clerk.example.com", "azp": "https://example.com"}],
        [{"iss": "https://clerk.example.com", "azp": "https://example.org"},
         {"iss": "https://clerk.example.com"}]),
    "Keycloak": (
        {"jwt_issuer": "https://id/realms/r", "jwt_audience_claim": "azp"},
        [{"iss": "https://id/realms/r", "aud": "account", "azp": "app"}],
        [{"iss": "https://id/realms/r", "aud": "app", "azp": "other"}]),
    "Entra": (
        {"jwt_issuer": ENTRA.format("a"), "jwt_audience": "app,api://app",
         "jwt_other_issuers":
         f"https://sts.windows.net/a/,{ENTRA.format('b')}"},
        [{"iss": ENTRA.format("a"), "aud": "app"},
         {"iss": "https://sts.windows.net/a/", "aud": "api://app"},
         {"iss": ENTRA.format("b"), "aud": "app"}],
        [{"iss": ENTRA.format("c"), "aud": "app"}]),
    "Google": (
        {"jwt_issuer": GOOGLE, "jwt_other_issuers": "accounts.google.com"},
        [{"iss": GOOGLE, "aud": "app"},
         {"iss": "accounts.google.com", "aud": "app"}],
        [{"iss": GOOGLE, "aud": "other", "azp": "app"}]),
    "Better Auth": (
        {"jwt_issuer": "https://example.com",
         "jwt_audience": "https://example.com"},
        [{"iss": "https://example.com", "aud": "https://example.com"}],
        [{"iss": "https://example.com", "aud": "app"}]),
}


class Providers(unittest.TestCase):
    def check(self, folder, name, settings, admitted, refused):
        cluster = Cluster(str(BIN), str(folder), harness.PATIENT_SETTINGS,
                          names="a")
        with IdentityProvider(folder) as provider:
            is_eddsa = name == "Better Auth"
            make = provider.make_ed25519_key if is_eddsa else provider.make_key
            header = {"alg": "EdDSA"} if is_eddsa else {"typ": "JWT"}
            provider.publish([make("key")])
            make("unlisted")
        port, = open_web_ports(cluster, jwks=str(provider.file),
                               **{"jwt_audience": "app", **settings})
        with cluster:
            def log_in(claims, key="key"):
                token = provider.token_file(key, "key", header, claims)
                dovetail.connect(f"ws://{port}", identity=token,
                                 timeout=60).close()

            for claims in admitted:
                log_in(claims)
                self.assertRaises(dovetail.Unauthenticated, log_in, claims,
                                  "unlisted")
            for claims in refused:
                self.assertRaises(dovetail.Unauthenticated, log_in, claims)

    def test_each(self):
        for name, case in PROVIDERS.items():
            with self.subTest(name), tempfile.TemporaryDirectory() as folder:
                self.check(Path(folder), name, *case)


main()
