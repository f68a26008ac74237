// Reads an identity for mutual TLS (docs/security.md). It trusts the same
// certificates as net/tls/identity.cc.
import { X509Certificate } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";

import { InvalidArgument, messageOf } from "../errors.js";

const CERTIFICATE =
  /-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g;
const IDENTITY_URI = /^URI:(spiffe:\/\/[\w.-]+\/\w+\/[\w.-]+)$/;
// The key and the chain.
const FILES_BEFORE_ROOTS = 2;

export interface Identity {
  /** "spiffe://CLUSTER/ROLE/NAME" */
  uri: string;
  key: string;
  cert: string;
  ca: string[];
}

export function uriIn(altNames: string | undefined): string | undefined {
  const uris = (altNames ?? "")
    .split(", ")
    .filter((it) => it.startsWith("URI:"));
  return uris.length === 1 ? IDENTITY_URI.exec(uris[0] ?? "")?.[1] : undefined;
}

function certificatesIn(text: string): X509Certificate[] {
  return (text.match(CERTIFICATE) ?? []).map((it) => new X509Certificate(it));
}

function isRoot(certificate: X509Certificate): boolean {
  return certificate.checkIssued(certificate);
}

/** Those of the third file; without one, the roots, or else the last CA. */
function anchorsOf(files: X509Certificate[][]): X509Certificate[] {
  const listed = files
    .slice(FILES_BEFORE_ROOTS)
    .filter((file) => file.every((it) => it.ca))
    .flat();
  if (listed.length > 0) return listed;
  const authorities = files.flat().filter((it) => it.ca);
  const roots = authorities.filter(isRoot);
  return roots.length > 0 ? roots : authorities.slice(-1);
}

/** `files`: one PEM file, or several separated by commas. */
export function readIdentity(files: string): Identity {
  try {
    const texts = (existsSync(files) ? [files] : files.split(",")).map((file) =>
      readFileSync(file, "utf8"),
    );
    const byFile = texts.map(certificatesIn);
    const all = byFile.flat();
    const own = all.find((it) => !it.ca);
    const uri = uriIn(own?.subjectAltName);
    const ca = anchorsOf(byFile).map(String);
    if (own === undefined || uri === undefined || ca.length === 0) {
      throw new Error(
        "it needs a key, a certificate with a SPIFFE ID, and a CA",
      );
    }
    const chain = all.filter((it) => it.ca && !isRoot(it));
    return { uri, key: texts.join("\n"), cert: [own, ...chain].join(""), ca };
  } catch (cause) {
    const message = `cannot use the identity ${files}: ${messageOf(cause)}`;
    throw new InvalidArgument(message, { cause });
  }
}
