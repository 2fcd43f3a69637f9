import { describe, expect, it, vi } from 'vitest';
import { processHolds } from '../../src/core/waiting/process-hold.ts';
import { openApp } from '../../src/entries/app.ts';
import { openAgent } from '../../src/entries/supervisor.ts';
import { freePorts } from '../e2e/process/free-ports.ts';
import { onEachServer } from '../services/transaction/databases.ts';
import { nextTurn } from '../support/next-turn.ts';
import { resourceRows } from './closing/resources.ts';
import { rows } from './closing/rows.ts';
import { LOADS, ORDERS, violationsOf, type Order } from './closing/run.ts';
import type { Closable } from './closing/scene.ts';
import { createFixture } from './rules-setup.ts';

it.each(Object.keys(rows))('%s closes cleanly in every order and under every load', async (name) => {
  expect(await violationsOf(rows[name]!, Object.keys(ORDERS) as Order[], LOADS)).toEqual([]);
});

it('an agent has unlocked its folder when a `close` that overlaps `leave` resolves', async () => {
  const directory = createFixture().folder();
  const agent = await openAgent({ directory });
  const left = agent.leave();
  await agent.close();
  expect(await Promise.race([left.then(() => 'left'), nextTurn()])).toBe('left');
});

it('a closed agent reports the changes that it no longer makes', async () => {
  const onError = vi.fn();
  const agent = await openAgent({ directory: createFixture().folder(), onError });
  await agent.close();
  agent.setPrograms({});
  agent.deploy('2');
  agent.abort();
  agent.restart('web');
  expect(onError.mock.calls).toMatchObject(Array(4).fill([{ code: 'closed' }]));
});

onEachServer('an app on a database server', (server) => {
  it('settles its calls, refuses later ones and releases the process when the first of two closings resolves', async () => {
    const holds = processHolds();
    const app = await openApp(`${server.address}?prefix=closing_${process.pid}`, { log() {} });
    const [queue, stream] = [app.jobs.queue('q'), app.streams.stream('s', { partitions: 1 })];
    const callAll = () => Promise.allSettled([queue.add(1), stream.append({ data: 1 }), app.store.put('a', '')]);
    await callAll();
    queue.work(() => {});
    stream.consume('g', () => {});
    const inFlight = callAll();
    await Promise.race([app.close(), app.close()]);
    await inFlight;
    expect(await callAll()).toMatchObject(Array(3).fill({ reason: { code: 'closed' } }));
    expect(processHolds()).toBeLessThanOrEqual(holds);
  });
});

type Closing = (part: Closable) => unknown;

/** Two closings that overlap. A part without `stop` is closed instead. */
const OVERLAPS = {
  'close and close': [(part) => part.close(), (part) => part.close()],
  'stop and close': [(part) => (part.stop ?? part.close).call(part), (part) => part.close()],
  'stop and disposal': [(part) => (part.stop ?? part.close).call(part), (part) => part[Symbol.asyncDispose]!()],
  'close and stop': [(part) => part.close(), (part) => (part.stop ?? part.close).call(part)],
} satisfies Record<string, [Closing, Closing]>;

describe.each(Object.entries(resourceRows))('%s', (_, open) => {
  it.each(Object.entries(OVERLAPS))(
    'frees its directory and port when the first of %s resolves',
    async (_, [first, second]) => {
      const fixture = createFixture();
      const place = {
        ...fixture,
        directory: fixture.folder(),
        listen: { host: '127.0.0.1', port: (await freePorts(1))[0]! },
      };
      for (const pause of [() => {}, nextTurn]) {
        const part = await open(place);
        const closings = [first(part), Promise.resolve(pause()).then(() => second(part))];
        await Promise.race(closings);
        const reopening = open(place).then((reopened) => reopened.close());
        await Promise.all([reopening, ...closings]);
      }
    },
  );
});
