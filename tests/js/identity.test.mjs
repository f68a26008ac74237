// An identity from another CA trusts the same nodes as in the native client.
import assert from "node:assert/strict";
import { execFileSync, spawn, spawnSync } from "node:child_process";
import * as fs from "node:fs";
import { join } from "node:path";
import { env } from "node:process";
import { after, test } from "node:test";

import { connect } from "dovetail";

import { newDirectory, unique, until } from "./setup.mjs";

const folder = newDirectory();
fs.mkdirSync(folder);

/** Creates NAME.key and NAME.crt. Without a `role` it is a CA. */
function issue(name, issuer, role) {
  const extensions = role
    ? ["basicConstraints=CA:FALSE", `subjectAltName=URI:spiffe://c/${role}/n`]
    : ["basicConstraints=critical,CA:TRUE", "keyUsage=keyCertSign"];
  const words = [
    "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc",
    `-subj /CN=${name} -keyout ${name}.key -out ${name}.crt`,
    ...(issuer ? [`-CA ${issuer}.crt -CAkey ${issuer}.key`] : []),
    ...extensions.map((it) => `-addext ${it}`),
  ];
  execFileSync("openssl", words.join(" ").split(" "), {
    cwd: folder,
    stdio: "pipe",
  });
}

/** "a+b,c" is two files, of which the first joins a and b. */
function identityOf(layout) {
  const files = layout.split(",").map((parts) => {
    const file = join(folder, unique());
    const texts = parts
      .split("+")
      .map((it) => fs.readFileSync(join(folder, it)));
    fs.writeFileSync(file, texts.join(""), { mode: 0o600 });
    return file;
  });
  return files.join(",");
}

issue("root");
issue("near", "root");
issue("far", "root");
issue("node", "near", "node");
issue("ann", "near", "admin");
issue("bob", "far", "admin");

const node = spawn(`${env.DOVETAIL_BIN}/dovetaild`, [
  ..."--cluster c --node n --listen 127.0.0.1:0".split(" "),
  ...["--data-dir", join(folder, "data")],
  ...["--identity", identityOf("node.key,node.crt+near.crt,root.crt")],
]);
after(() => node.kill("SIGKILL"));
let log = "";
node.stderr.on("data", (text) => (log += text));
await until(() => log.includes("ready: "));
const address = /clients (\S+?),?\s/.exec(log)[1];

const TRUSTS_THE_NODE = {
  "ann.key,ann.crt+near.crt,root.crt": true,
  "ann.key,ann.crt+near.crt,near.crt": true,
  "ann.key+ann.crt+near.crt+root.crt": true,
  "ann.key+ann.crt+near.crt": true,
  "bob.key,bob.crt+far.crt,root.crt": true,
  "bob.key,bob.crt+far.crt,far.crt+near.crt": true,
  "bob.key,bob.crt+far.crt+root.crt,far.crt": false,
  "bob.key+bob.crt+far.crt": false,
};

for (const [layout, trusts] of Object.entries(TRUSTS_THE_NODE)) {
  test(`${layout} ${trusts ? "trusts" : "refuses"} the node`, async () => {
    const identity = identityOf(layout);
    const native = spawnSync(`${env.DOVETAIL_BIN}/dovetail`, [
      ...["--node", address, "--identity", identity, "rights"],
    ]);
    assert.equal(native.status === 0, trusts, String(native.stderr));
    const connected = connect(address, { identity }).then((db) => db.close());
    await (trusts ? connected : assert.rejects(connected, /certificate/));
  });
}

test("the files of an identity may be in another order", async () => {
  const identity = identityOf("root.crt,ann.key,ann.crt+near.crt");
  await (await connect(address, { identity })).close();
});
