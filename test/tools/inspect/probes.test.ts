import { expect, it } from 'vitest';
import { QuorateError } from '../../../src/entries/core.ts';
import { inspect, type Part } from '../../../src/entries/inspect.ts';
import { defineState, map } from '../../../src/entries/state.ts';
import { StateCluster } from '../../replication/state/cluster.ts';
import { VirtualTime } from '../../support/virtual-time.ts';
import { ask } from './ask.ts';

const state = defineState({ values: map<string, number>() }, {}, {});
const part: Part = { status: () => ({}) };

it('a member without a majority passes liveness but fails readiness', async () => {
  const cluster = await StateCluster.start(state);
  const member = cluster.leader!;
  const inspection = inspect({ member }, { clock: cluster.clock });
  expect(await cluster.settled(ask(inspection, '/readyz'))).toMatchObject({ status: 200, text: 'ok\n' });
  for (const id of cluster.replicas.keys()) if (id !== member.transport.id) await cluster.crash(id);
  await cluster.until(() => member.node.status().leader === null);
  expect(await cluster.settled(ask(inspection, '/livez'))).toMatchObject({ status: 200, text: 'ok\n' });
  const ready = await cluster.settled(ask(inspection, '/readyz'));
  expect(ready.status).toBe(503);
  expect(ready.text).toMatch(/^member: . reaches 1 of 3 members, too few to decide anything; start or repair/);
});

it("/livez fails when a part's liveness check throws", async () => {
  const failed = new QuorateError('node-failed', 'the disk is gone');
  const checks = {
    live: () => {
      throw failed;
    },
  };
  expect(await ask(inspect({ part: { ...part, checks } }), '/livez')).toMatchObject({
    status: 503,
    text: 'part: the disk is gone\n',
  });
});

it('passes liveness but fails startup and readiness while a part is opening', async () => {
  let opened = (_: Part): void => {};
  const inspection = inspect({ other: part, member: new Promise<Part>((resolve) => (opened = resolve)) });
  const statuses = async (): Promise<number[]> =>
    Promise.all(['/startupz', '/livez', '/readyz'].map(async (path) => (await ask(inspection, path)).status));
  expect(await statuses()).toEqual([503, 200, 503]);
  opened(part);
  await Promise.resolve();
  expect(await statuses()).toEqual([200, 200, 200]);
});

it('fails startup and liveness with the reason when a part cannot be opened', async () => {
  const inspection = inspect({ member: Promise.reject(new Error('the directory is missing')) });
  await new Promise(setImmediate);
  for (const path of ['/startupz', '/livez']) {
    expect(await ask(inspection, path)).toMatchObject({ status: 503, text: 'member: the directory is missing\n' });
  }
});

it('a health probe times out a check after 900 ms', async () => {
  const time = new VirtualTime();
  const checks = { ready: () => new Promise<void>(() => {}) };
  const inspection = inspect({ part: { ...part, checks } }, { clock: time.clock });
  const began = time.clock.now();
  const { text } = await time.settled(ask(inspection, '/readyz'));
  expect(text).toBe('part: the check had no answer within 900 ms\n');
  expect(time.clock.now() - began).toBeLessThan(1000);
});

it('shares one check among concurrent probe requests', async () => {
  let checked = 0;
  const checks = { ready: async () => void checked++ };
  const inspection = inspect({ part: { ...part, checks } });
  await Promise.all(Array.from({ length: 10 }, () => ask(inspection, '/readyz')));
  expect(checked).toBe(1);
});

it('responds with `application/health+json` when the client accepts it', async () => {
  const checks = { ready: () => Promise.reject(new Error('no disk')) };
  const inspection = inspect({ a: part, b: { ...part, checks } });
  const { type, json } = await ask(inspection, '/readyz', { headers: { accept: 'application/health+json' } });
  expect(type).toBe('application/health+json');
  expect(json).toEqual({
    status: 'fail',
    checks: { a: [{ status: 'pass' }], b: [{ status: 'fail', output: 'no disk' }] },
  });
});
