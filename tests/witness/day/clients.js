// The applications in JavaScript: `node clients.js api|sessions`. clients.py has the others.
"use strict";
const crypto = require("node:crypto");
const fs = require("node:fs");
const { setTimeout: sleep } = require("node:timers/promises");

const PORT = 6379;
const BUFFERS = 6;
const SLOW_MILLISECONDS = 1000;
const SEEDS = process.env.SEEDS.split(" ");
const LOGIN = { username: "app", password: process.env.PASSWORD };
const LIMITER = `
local calls = redis.call('INCR', KEYS[1])
if calls == 1 then redis.call('EXPIRE', KEYS[1], 5) end
if calls > 5 then return redis.error_reply('ERR rate limit exceeded') end
return calls`;
const LIMITER_SHA = crypto.createHash("sha1").update(LIMITER).digest("hex");

let results = {};

function pick(count) {
  return Math.floor(Math.random() * count);
}

// With ioredis. A quarter of the calls come from six greedy users, whom the rate limiter refuses with an error.
async function connectApi() {
  const { Cluster } = require("ioredis");
  const client = new Cluster(SEEDS.map((host) => ({ host, port: PORT })), { redisOptions: LOGIN });
  client.on("error", (error) => console.error(`api: ${error}`));
  await client.get("ready");

  async function limitRate(key) {
    try {
      await client.evalsha(LIMITER_SHA, 1, key);
    } catch (error) {
      if (!error.message.startsWith("NOSCRIPT")) throw error;
      await Promise.allSettled(client.nodes("master").map((node) => node.script("LOAD", LIMITER)));
      await client.evalsha(LIMITER_SHA, 1, key);
    }
  }

  return async () => {
    try {
      await limitRate(`limit:${pick(4) ? 6 + pick(2000) : pick(6)}`);
    } catch (error) {
      if (error.message.includes("rate limit exceeded")) return "expected";
      throw error;
    }
    if (pick(4) === 0) await client.rpush(`{buffer${pick(BUFFERS)}}:events`, `click ${Date.now()}`);
    if (pick(50) === 0) await client.rpush("mails", "welcome");
    return "ok";
  };
}

// With node-redis.
async function connectSessions() {
  const { createCluster } = require("redis");
  const client = createCluster({ rootNodes: SEEDS.map((host) => ({ url: `redis://${host}:${PORT}` })), defaults: LOGIN });
  client.on("error", (error) => console.error(`sessions: ${error}`));
  await client.connect();
  return async () => {
    const key = `session:${pick(1000)}`;
    await client.hGetAll(key);
    if (pick(3) === 0) {
      await client.hSet(key, "seen", Date.now());
      await client.expire(key, 120);
    }
    return "ok";
  };
}

async function send(request) {
  const start = Date.now();
  let result;
  try {
    result = await request();
    if (Date.now() - start > SLOW_MILLISECONDS) result = "slow";
  } catch (error) {
    result = `${error.name}: ${error.message.slice(0, 80)}`;
  }
  results[result] = (results[result] ?? 0) + 1;
}

// Sends requests at random times, as independent visitors do.
async function main(application) {
  const [connect, peakPerSecond] = { api: [connectApi, 40], sessions: [connectSessions, 30] }[application];
  const request = await connect();
  setInterval(() => {
    fs.writeSync(1, `${JSON.stringify({ at: Date.now() / 1000, application, results })}\n`);
    results = {};
  }, 2000);
  for (;;) {
    const pause = -Math.log(1 - Math.random()) / (peakPerSecond * Number(fs.readFileSync(process.env.VISITORS, "utf8")));
    await sleep(1000 * Math.min(pause, 1));
    if (pause <= 1) send(request);
  }
}

main(process.argv[2]);
