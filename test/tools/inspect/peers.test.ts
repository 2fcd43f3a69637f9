import { expect, it, onTestFinished, vi } from 'vitest';
import { sleep } from '../../../src/core/waiting/index.ts';
import { inspect, type ClusterView, type Part } from '../../../src/entries/inspect.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { Peers, type PeerRequest } from '../../../src/tools/inspect/peers.ts';
import { MemoryNetwork } from '../../../src/transport/memory.ts';
import { ask, bearer, TOKEN } from './ask.ts';

const POST = { method: 'POST', headers: { ...bearer, 'content-type': 'application/json' } };
const REQUEST: PeerRequest = { method: 'GET', path: '/status', authorization: null, body: '' };

/** Opens inspections for a cluster in which c has a different token and d is down. Each has emitted 25 events. */
function cluster() {
  const network = new MemoryNetwork();
  const clock = new VirtualClock();
  const open = (id: string, token = TOKEN) => {
    const addresses = { a: null, b: null, c: null, d: null };
    const run = vi.fn((): unknown => id);
    const log: Part = {
      kind: 'log',
      status: () => ({ id, leader: 'b', members: Object.keys(addresses), addresses }),
      commands: { act: { description: 'Acts.', run } },
      events(tell) {
        for (let i = 0; i < 25; i++) tell({ name: 'changed', message: 'it changed' });
        return () => {};
      },
    };
    const inspection = inspect({ log }, { token, clock, transport: network.transport(id) });
    onTestFinished(() => inspection.close());
    return Object.assign(inspection, { run });
  };
  return { clock, a: open('a'), b: open('b'), c: open('c', `${TOKEN}-2`) };
}

it('/cluster includes the parts and newest events of each member that responds', async () => {
  const [view] = (await ask(cluster().a, '/cluster', { headers: bearer })).json as ClusterView[];
  expect(view!.members.map(({ parts }) => parts !== null)).toEqual([true, true, false, false]);
  expect(view!.events).toMatchObject(Array.from({ length: 20 }, (_, i) => ({ member: 'b', id: 6 + i })));
});

it.each([
  ['a', 200, [1, 0, 0]],
  ['b', 200, [0, 1, 0]],
  ['c', 401, [0, 0, 0]],
  ['d', 502, [0, 0, 0]],
  ['b/members/a', 405, [0, 0, 0]],
])(
  'a command sent to /members/%s returns %i, and runs %j times on members a, b and c',
  async (member, status, runs) => {
    const { a, b, c } = cluster();
    expect((await ask(a, `/members/${member}/commands/log/act`, POST)).status).toBe(status);
    expect([a, b, c].map(({ run }) => run.mock.calls.length)).toEqual(runs);
  },
);

it.each([
  [59_000, 200, 'done'],
  [61_000, 504, 'unknown'],
])('a proxied command that takes %i ms returns status %i and outcome %s', async (ms, status, outcome) => {
  const { a, b, clock } = cluster();
  const began = Promise.withResolvers<void>();
  b.run.mockImplementation(() => {
    began.resolve();
    return sleep(clock, ms);
  });
  const answer = ask(a, '/members/b/commands/log/act', POST);
  await began.promise;
  await clock.run(62_000);
  expect(await answer).toMatchObject({ status, json: { outcome } });
});

/** Sends a request to a peer that replies with `answer`, and advances the clock by a second. */
async function exchange(request: object, answer: unknown): Promise<unknown> {
  const network = new MemoryNetwork();
  const clock = new VirtualClock();
  const peers = ['a', 'b'].map((id) => new Peers(network.transport(id), clock, async () => answer as never));
  for (const peer of peers) onTestFinished(() => peer.close());
  const [result] = await Promise.all([peers[0]!.ask('b', { ...REQUEST, ...request }), clock.run(1000)]);
  return result;
}

it('times out a status request to an unresponsive member within a second', async () => {
  await expect(exchange({}, new Promise(() => {}))).rejects.toMatchObject({ code: 'timeout' });
});

it.each([{ status: 199 }, { status: 600 }, { status: '200' }, { body: 7 }])(
  'an inspection response from a peer is rejected if it contains %j',
  async (wrong) => {
    await expect(exchange({}, { status: 200, body: '{}', ...wrong })).rejects.toThrow('valid inspection response');
  },
);

it.each([{ path: 7 }, { body: 7 }, { authorization: 7 }])(
  'an inspection request from a peer is rejected if it contains %j',
  async (wrong) => {
    await expect(exchange(wrong, { status: 200, body: '{}' })).rejects.toThrow('valid inspection request');
  },
);

it.each([{ wrong: {} }, { 'a/b': { status: () => null } }])(
  '`inspect` throws on the invalid parts %j and releases the transport',
  async (parts) => {
    const transport = new MemoryNetwork().transport('a');
    expect(() => inspect(parts as never, { transport })).toThrow(/^parts/);
    await inspect({}, { transport }).close();
  },
);

it('`inspect` defaults to the first transport found among its parts', async () => {
  const network = new MemoryNetwork();
  const partOn = (id: string) => ({ status: () => null, transport: network.transport(id) });
  await using inspection = inspect({ first: partOn('a'), second: partOn('b') }, { token: false });
  expect((await ask(inspection, '/status')).json.member).toBe('a');
});

it.each([
  ['a', 200, 1],
  ['b', 404, 0],
])('without a transport, /members/%s returns status %i when the local member is "a"', async (member, status, runs) => {
  const run = vi.fn();
  const log = { status: () => ({ id: 'a' }), commands: { act: { description: 'Acts.', run } } };
  const inspection = inspect({ other: { status: () => null }, log }, { token: TOKEN, clock: new VirtualClock() });
  onTestFinished(() => inspection.close());
  expect((await ask(inspection, `/members/${member}/commands/log/act`, POST)).status).toBe(status);
  expect((await ask(inspection, `/members/${member}/status`, { headers: bearer })).status).toBe(status);
  expect(run).toHaveBeenCalledTimes(runs);
});

it.each(['before', 'while'])('/overview shows a leader that was elected %s the peers are queried', async (when) => {
  const network = new MemoryNetwork();
  let leader = when === 'before' ? 'b' : null;
  const [a] = ['a', 'b'].map((id) => {
    const status = () => {
      if (id === 'b') leader = 'b';
      return { id, leader, members: ['a', 'b'], addresses: { a: null, b: null } };
    };
    const options = { token: TOKEN, clock: new VirtualClock(), transport: network.transport(id) };
    const inspection = inspect({ log: { kind: 'log', status } }, options);
    onTestFinished(() => inspection.close());
    return inspection;
  });
  const { json } = await ask(a!, '/overview', { headers: bearer });
  expect(json).toMatchObject({ status: { parts: { log: { status: { leader: 'b' } } } } });
});
