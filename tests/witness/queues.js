// Fills a queue of BullMQ, and prints the counts that BullMQ reports for its keys, and when its delayed jobs are due: `node queues.js HOST PORT`.
"use strict";
const { once } = require("node:events");
const { Queue, Worker } = require("bullmq");
const { Cluster } = require("ioredis");

const NAME = "{mail}";
const STATES = ["wait", "active", "delayed", "prioritized", "completed", "failed"];

async function main() {
  const connection = new Cluster([{ host: process.argv[2], port: Number(process.argv[3]) }]);
  const queue = new Queue(NAME, { connection });
  const add = async (count, options) => {
    for (let number = 0; number < count; number++) await queue.add("mail", { number }, options);
  };

  // Of the first twelve jobs, every third fails.
  await add(12, {});
  const send = async (job) => {
    if (job.data.number % 3 === 0) throw new Error("no such address");
  };
  const worker = new Worker(NAME, send, { connection });
  await once(worker, "drained");
  await worker.close();

  await add(25, {});
  await add(7, { delay: 3600_000 });
  await add(5, { priority: 2 });

  // No worker moves these jobs when they are due. Three were due an hour ago, and four a moment ago.
  await add(3, { timestamp: Date.now() - 3600_000, delay: 1000 });
  await add(4, { timestamp: Date.now() - 2000, delay: 1000 });

  const counts = await queue.getJobCounts(...STATES);
  const lengths = Object.fromEntries(STATES.map((state) => [queue.toKey(state), counts[state]]));
  const dueTimes = (await queue.getDelayed()).map((job) => (job.timestamp + job.delay) / 1000);
  console.log(JSON.stringify({ lengths, schedule: queue.toKey("delayed"), dueTimes }));
  process.exit(0);
}

main();
