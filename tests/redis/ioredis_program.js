// What ioredis_test.py runs: node ioredis_program.js PORT OTHER_PORT
"use strict";

const assert = require("node:assert/strict");
const Redis = require("ioredis");

async function main(ports) {
  const [redis, other, listener] = [ports[0], ports[1], ports[1]].map(
    (port) => new Redis({ host: "127.0.0.1", port: Number(port), db: 2 }),
  );

  const job = other.brpop("urgent", "jobs", 30);
  await redis.multi().hset("job:1", "kind", "mail").lpush("jobs", "1").exec();
  assert.deepEqual(await job, ["jobs", "1"]);
  assert.deepEqual(await other.hgetall("job:1"), { kind: "mail" });

  const scores = redis.pipeline();
  for (let i = 0; i < 1000; i++) scores.zincrby("ranks", i, `p${i % 100}`);
  await scores.exec();
  assert.deepEqual(await other.zrevrange("ranks", 0, 0, "WITHSCORES"), [
    "p99",
    "5490",
  ]);

  redis.defineCommand("limit", {
    numberOfKeys: 1,
    lua: `local n = redis.call("incr", KEYS[1])
          if n == 1 then redis.call("pexpire", KEYS[1], ARGV[1]) end
          return n`,
  });
  assert.equal(await redis.limit("ip", 60000), 1);
  await redis.script("flush");
  assert.equal(await redis.limit("ip", 60000), 2);

  await redis.watch("ip");
  await other.incr("ip");
  assert.equal(await redis.multi().set("ip", 0).exec(), null);

  await listener.subscribe("news");
  const heard = new Promise((resolve) =>
    listener.once("message", (_, message) => resolve(message)),
  );
  await redis.publish("news", "grüße");
  assert.equal(await heard, "grüße");

  await Promise.all([redis, other, listener].map((one) => one.quit()));
}

main(process.argv.slice(2)).catch((error) => {
  console.error(error);
  process.exit(1);
});
