import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe } from 'vitest';
import { connectRedisStreams } from '../../../../src/entries/stream/redis.ts';
import { streamEngineCases } from '../../../../src/entries/testing.ts';
import { budget } from '../../../support/budget.ts';
import { isInstalled } from '../../../support/servers/installed.ts';
import { startRedis, startRedisCluster } from '../../../support/servers/redis.ts';
import { runCases } from '../../../tools/testing/conformance/run-cases.ts';

const guide = readFileSync('docs/guide/engines/stream-redis.md', 'utf8');
const USER = /^ACL SETUSER (.*)$/m.exec(guide)![1]!.split(' ');

async function startServer() {
  const server = await startRedis(`user ${USER.join(' ')}`);
  return { url: `redis://app:PASSWORD@127.0.0.1:${server.port}`, stop: () => server.stop() };
}

async function startCluster() {
  const { nodes, second, stop } = await startRedisCluster();
  for (const node of nodes) await node.call('ACL', 'SETUSER', ...USER, '+asking', '+cluster|slots');
  return { url: `redis+cluster://app:PASSWORD@127.0.0.1:${second.port}`, stop };
}

const servers = [
  ['Redis', startServer],
  ['Redis Cluster', startCluster],
] as const;

describe.runIf(isInstalled('redis')).each(servers.slice(0, budget(1, 2)))(
  "streams on %s, with the guide's minimal ACL",
  (_, start) => {
    let server: Awaited<ReturnType<typeof start>>;
    beforeAll(async () => void (server = await start()));
    afterAll(() => server.stop());
    const open = async () => (await connectRedisStreams({ url: server.url })).engine;
    runCases(streamEngineCases({ place: () => ({ open }) }));
  },
);
