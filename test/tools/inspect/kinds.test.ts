import { EventEmitter, once } from 'node:events';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { RoundRobin } from '../../../src/entries/balancer.ts';
import { memoryStore, Mutex, Registry } from '../../../src/entries/coordination.ts';
import { openStoreReplica } from '../../../src/entries/coordination/embedded.ts';
import { balancedFetch } from '../../../src/entries/http.ts';
import { parseGpid } from '../../../src/entries/id.ts';
import { balancerPart, coordinationPart, inspect, type Inspection, type Parts } from '../../../src/entries/inspect.ts';
import { Membership } from '../../../src/entries/membership.ts';
import { MultiPaxosNode } from '../../../src/entries/paxos.ts';
import { RaftNode } from '../../../src/entries/raft.ts';
import { CircuitBreaker } from '../../../src/entries/resilience.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { MemoryTransactionStore, openCoordinator } from '../../../src/entries/transaction.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { ZabNode } from '../../../src/entries/zab.ts';
import { logKind } from '../../../src/tools/inspect/kinds/log.ts';
import { membershipKind } from '../../../src/tools/inspect/kinds/membership.ts';
import { supervisorKind } from '../../../src/tools/inspect/kinds/supervisor.ts';
import { ask, bearer, command, TOKEN } from './ask.ts';

function open(parts: Parts): Inspection {
  const inspection = inspect(parts, { token: TOKEN });
  onTestFinished(() => inspection.close());
  return inspection;
}

async function statusOf(
  inspection: Inspection,
  part: string,
): Promise<{ kind: string; status: unknown; commands: object }> {
  const { json } = await ask(inspection, '/status', { headers: bearer });
  return json.parts[part] as Awaited<ReturnType<typeof statusOf>>;
}

const FAST_ELECTIONS = { electionTimeoutMs: 50, heartbeatIntervalMs: 10 };
const stateMachine = {
  apply: (commands: readonly unknown[]) => commands.map(() => null),
  snapshot: () => [],
  restore: () => {},
};

it.each([
  ['RaftNode', (options: Parameters<typeof RaftNode.open>[0]) => RaftNode.open(options), 'transfer'],
  ['ZabNode', (options: Parameters<typeof ZabNode.open>[0]) => ZabNode.open(options), 'transfer'],
  ['MultiPaxosNode', (options: Parameters<typeof RaftNode.open>[0]) => MultiPaxosNode.open(options), 'snapshot'],
])('`inspect` reports a %s with kind `log` and exposes its commands', async (_, openNode, name) => {
  const transport = new MemoryNetwork().transport('a');
  const node = await openNode({ transport, journal: new MemoryJournal(), stateMachine, members: { a: null, b: null } });
  onTestFinished(() => node.close());
  const inspection = open({ node });
  expect(await statusOf(inspection, 'node')).toMatchObject({ kind: 'log', status: { id: 'a', members: ['a', 'b'] } });
  const { status, json } = await command(inspection, `node/${name}`);
  expect(['done', 'failed']).toContain(json.outcome);
  expect(status).not.toBe(404); // the command exists, though it may fail without a majority
});

it("/cluster includes a store replica and the status of the member's other inspected parts", async () => {
  const transport = new MemoryNetwork().transport('a');
  const store = await openStoreReplica({
    transport,
    journal: new MemoryJournal(),
    members: { a: null },
    ...FAST_ELECTIONS,
  });
  onTestFinished(() => store.close());
  await store.ready();
  const inspection = open({ store, locks: coordinationPart(store) });
  const { json } = await ask(inspection, '/cluster', { headers: bearer });
  expect(json).toMatchObject([
    { part: 'store', leader: 'a', verdict: 'All is well, but there is only one voting member.' },
  ]);
  expect(json[0].members[0].parts.locks.status).toEqual({ locks: [], services: [] });
});

it('the coordination status shows lock owners, waiter counts and registered services', async () => {
  const store = memoryStore();
  onTestFinished(() => store.close());
  const held = await new Mutex(store, 'reports', { owner: 'ann' }).lock();
  const registration = await new Registry(store).register('shop', { address: '10.0.0.7:80' });
  onTestFinished(async () => {
    await held.release();
    await registration.deregister();
  });
  const { status } = await statusOf(open({ locks: coordinationPart(store) }), 'locks');
  expect(status).toEqual({
    locks: [{ name: 'locks/reports', owner: 'ann', waiting: 0 }],
    services: [{ service: 'shop', address: '10.0.0.7:80', isDraining: false }],
  });
});

it('shows the names of locks without percent-encoding', async () => {
  await using store = memoryStore();
  await store.put('locks/100%/1', '');
  const status = await new Mutex(store, 'für ann').run(async () => coordinationPart(store).status());
  expect(status).toMatchObject({ locks: [{ name: 'locks/100%' }, { name: 'locks/für ann' }] });
});

it('treats the oldest entry of a lock or election as its owner, regardless of key order', async () => {
  await using store = memoryStore();
  for (const key of ['locks/a/2', 'locks/a/3', 'locks/a/1', 'locks/b/4', 'elections/c/5'])
    await store.put(key, key.at(-1)!);
  expect((await statusOf(open({ locks: coordinationPart(store) }), 'locks')).status).toMatchObject({
    locks: [
      { name: 'locks/a', owner: '2', waiting: 2 },
      { name: 'locks/b', owner: '4', waiting: 0 },
      { name: 'elections/c', owner: '5', waiting: 0 },
    ],
  });
});

it('shows a `Membership` with its members, and runs the `leave` command', async () => {
  const group = new Membership({
    transport: new MemoryNetwork().transport('a'),
    gpid: parseGpid('127.0.0.1:4100:1700000000000000:7'),
  });
  onTestFinished(() => group.close());
  const inspection = open({ group });
  expect(await statusOf(inspection, 'group')).toMatchObject({
    kind: 'membership',
    status: { members: [{ name: 'a' }] },
  });
  expect((await command(inspection, 'group/leave')).json.outcome).toBe('done');
  expect(group.member('a')?.state).toBe('left');
});

it('inspection commands drain and resume the servers of a `balancedFetch`', async () => {
  const api = balancedFetch({ servers: ['http://10.0.0.1:8080', 'http://10.0.0.2:8080'] });
  onTestFinished(() => api.close());
  const inspection = open({ api });
  const server = 'http://10.0.0.1:8080';
  expect((await command(inspection, 'api/drain', { server })).status).toBe(200);
  expect(await statusOf(inspection, 'api')).toMatchObject({
    kind: 'servers',
    status: [{ state: 'draining' }, { state: 'up' }],
  });
  expect((await command(inspection, 'api/resume', { server })).status).toBe(200);
  expect((await command(inspection, 'api/drain', { server: 'http://10.0.0.3:8080' })).status).toBe(400);
  expect(api.status().map(({ state }) => state)).toEqual(['up', 'up']);
});

it('inspection commands add, remove and reweight the servers of a balancer', async () => {
  const inspection = open({ servers: balancerPart(new RoundRobin(['a', 'b'])) });
  await command(inspection, 'servers/set-weight', { server: 'a', weight: 0 });
  await command(inspection, 'servers/add-server', { server: 'c' });
  await command(inspection, 'servers/add-server', { server: 'd', weight: 3 });
  await command(inspection, 'servers/add-server', { server: 'e', weight: 0 });
  await command(inspection, 'servers/add-server', { server: 'f', weight: 0.5 });
  await command(inspection, 'servers/remove-server', { server: 'b' });
  expect((await statusOf(inspection, 'servers')).status).toEqual([
    { node: 'a', weight: 0, available: true },
    { node: 'c', weight: 1, available: true },
    { node: 'd', weight: 3, available: true },
    { node: 'e', weight: 0, available: true },
    { node: 'f', weight: 0.5, available: true },
  ]);
});

it("shows a coordinator's transactions and forwards operator commands to it", async () => {
  const coordinator = openCoordinator({ store: new MemoryTransactionStore() });
  onTestFinished(() => coordinator.close());
  const inspection = open({ sagas: coordinator });
  expect(await statusOf(inspection, 'sagas')).toMatchObject({ kind: 'transactions', status: { running: 0 } });
  const { json } = await command(inspection, 'sagas/abort', { id: '7', reason: 'it is a test' });
  expect(json).toMatchObject({ outcome: 'failed', error: { code: 'unknown-transaction' } });
});

it('inspection commands retry, abort and settle the specified transaction', async () => {
  const operator = { retry: vi.fn(), abort: vi.fn(), settle: vi.fn() };
  const sagas = { status: () => ({}), operator };
  const inspection = open({ sagas });
  await command(inspection, 'sagas/retry', { id: '1' });
  await command(inspection, 'sagas/abort', { id: '2', reason: 'sold out' });
  await command(inspection, 'sagas/settle', { id: '3' });
  expect(Object.values(operator).map(({ mock }) => mock.calls)).toEqual([[['1']], [['2', 'sold out']], [['3']]]);
});

it('forwards only valid operator decisions to a commit node', async () => {
  const node = { status: () => ({}), settle: vi.fn(), settlements: vi.fn() };
  const inspection = open({ node });
  for (const decision of ['abort', 'maybe', 'commit'])
    await command(inspection, 'node/settle', { id: '7', decision, reason: 'lost' });
  expect(node.settle.mock.calls).toEqual([
    ['7', 'aborted', 'lost'],
    ['7', 'committed', 'lost'],
  ]);
});

it('shows the status of a circuit breaker', async () => {
  const { kind, status, commands } = await statusOf(open({ breaker: new CircuitBreaker() }), 'breaker');
  expect({ kind, commands, state: (status as { state: string }).state }).toEqual({
    kind: 'breaker',
    commands: {},
    state: 'closed',
  });
});

it('records a node failure as an event without swallowing the uncaught error', async () => {
  const journal = new MemoryJournal();
  const transport = new MemoryNetwork().transport('a');
  const node = await RaftNode.open({ transport, journal, stateMachine, members: { a: null }, ...FAST_ELECTIONS });
  const inspection = open({ node });
  const uncaught = process.listeners('uncaughtException');
  process.removeAllListeners('uncaughtException');
  onTestFinished(() => {
    for (const listener of uncaught) process.on('uncaughtException', listener);
  });
  const thrown = once(process, 'uncaughtException');
  journal.append = () => Promise.reject(new Error('the disk is full'));
  node.propose(Uint8Array.of(1)).catch(() => {});
  expect(String((await thrown)[0])).toContain('the disk is full');
  const events = (await ask(inspection, '/events', { headers: bearer })).json as { name: string }[];
  expect(events.map(({ name }) => name)).toContain('failed');
  expect((await ask(inspection, '/livez')).status).toBe(503);
});

it.each([
  [{ programs: [{ name: 'a', state: 'ready' }], rollout: null }, 'well', 'All programs are ready.'],
  [{ programs: [{ name: 'a', state: 'waiting' }], rollout: null }, 'warning', 'Not ready: a.'],
  [{ problem: 'no space' }, 'warning', 'The supervisor cannot do its work: no space.'],
  [{ change: { phase: 'reverted' } }, 'warning', 'New options of the programs were rolled back: correct them.'],
  [{ change: { phase: 'back' } }, 'warning', 'New options of the programs are being rolled back.'],
  [{ programs: [{ state: 'exited' }, { state: 'stopped' }] }, 'well', 'All programs are ready.'],
  [{ missing: ['berlin/a'], rollout: null }, 'warning', 'Not ready: berlin/a.'],
  [{ programs: [], rollout: { to: '2', phase: 'forward' } }, 'well', 'Version 2 is being deployed.'],
  [{ programs: [], rollout: { to: '2', phase: 'back' } }, 'warning', 'Version 2 is being rolled back.'],
  [
    { programs: [], rollout: { to: '2', phase: 'reverted' } },
    'well',
    'All programs are ready. Version 2 was rolled back.',
  ],
])('rates a supervisor with status %j as %s', async (status, level, verdict) => {
  const agent = { status: () => ({ problem: null, ...status }), deploy: () => {} };
  const { json } = await ask(open({ agent }), '/status', { headers: bearer });
  expect(json.parts.agent.verdict).toEqual({ level, verdict });
});

describe('a custom log', () => {
  function logWith(status: object) {
    const methods = { propose() {}, async read() {}, snapshot() {}, changeMembers: vi.fn(), unheard: vi.fn() };
    const now = { id: 'a', leader: 'a', members: ['a', 'b'], learners: [], failed: null, ...status };
    return Object.assign(new EventEmitter(), methods, { status: () => now });
  }

  it('forwards `add-member` and `remove-member`, but rejects the removal of an unknown member', async () => {
    const node = logWith({});
    const inspection = open({ node });
    await command(inspection, 'node/add-member', { id: 'c', role: 'learner' });
    await command(inspection, 'node/remove-member', { id: 'b' });
    expect((await command(inspection, 'node/remove-member', { id: 'z' })).status).toBe(400);
    expect(node.changeMembers.mock.calls.map(([change]) => change as unknown)).toEqual([
      { type: 'add', member: { id: 'c', address: null }, as: 'learner' },
      { type: 'remove', member: 'b' },
    ]);
  });

  it.each([
    ['add-member', { id: 'c' }, 'a'],
    ['remove-member', { id: 'b' }, 'a'],
    ['promote', {}, 'b'],
  ])('receives `force` for %s only when the operator sets it', async (name, args, leader) => {
    const run = vi.fn();
    const inspection = open({ node: Object.assign(logWith({ leader }), { changeMembers: run, promote: run }) });
    for (const more of [{ force: true }, {}, { force: false }])
      await command(inspection, `node/${name}`, { ...args, ...more });
    expect(run.mock.calls.map((call): unknown => call.at(-1).force)).toEqual([true, false, false]);
  });

  it('receives the address of a new voter and the target of a leadership transfer', async () => {
    const node = Object.assign(logWith({ members: ['a', 'b', 'c'] }), { transferLeadership: vi.fn() });
    const inspection = open({ node });
    await command(inspection, 'node/add-member', { id: 'd', address: 'd:4' });
    await command(inspection, 'node/transfer', { to: 'c' });
    expect(node.changeMembers.mock.lastCall![0]).toEqual({
      type: 'add',
      member: { id: 'd', address: 'd:4' },
      as: 'voter',
    });
    expect(node.transferLeadership.mock.lastCall![0]).toBe('c');
  });

  const partOf = (node: object, more = {}) => logKind.extend(Object.assign(node, more), new VirtualClock())!;
  const { signal } = new AbortController();

  it('is ready in a StatefulSet once it has its assigned role, even as a learner', async () => {
    const ready = (hasRole: boolean) =>
      partOf(logWith({ learners: ['a'] }), { steward: { hasRole: () => hasRole } }).checks!.ready!(signal);
    await expect(ready(false)).rejects.toMatchObject({ code: 'not-ready' });
    await expect(ready(true)).resolves.toBeUndefined();
  });

  it.each(['read', 'ready'])("is not ready when `%s` rejects, and receives the probe's abort signal", async (name) => {
    const check = vi.fn().mockRejectedValue(new Error('away'));
    const part = partOf(logWith({}), { read: undefined, promote() {}, [name]: check });
    await expect(part.checks!.ready!(signal)).rejects.toThrow('away');
    expect(check.mock.lastCall![0].signal).toBe(signal);
  });

  it.each([
    [{}, ['transfer', 'snapshot', 'add-member', 'remove-member']],
    [{ members: ['a'] }, ['snapshot', 'add-member', 'remove-member']],
    [{ leader: 'b' }, ['promote', 'snapshot']],
  ])('with status %j, offers the commands %j', (status, names) => {
    const { commands = {} } = partOf(logWith(status), { promote() {}, transferLeadership() {} });
    expect(Object.keys(commands).filter((name) => commands[name]!.isAvailable?.() !== false)).toEqual(names);
  });

  it('emits inspection events until unsubscribed, and rethrows the error of a `failed` event', () => {
    const node = logWith({});
    const names: string[] = [];
    const end = partOf(node, { unheard: undefined }).events!(({ name }) => names.push(name));
    for (const event of ['leader', 'removed', 'snapshotFailed']) node.emit(event, 'b');
    expect(() => node.emit('failed', new Error('disk'))).toThrow('disk');
    end();
    expect([names, node.eventNames()]).toEqual([['leader-changed', 'removed', 'snapshot-failed', 'failed'], []]);
  });

  it('is not ready as a learner', async () => {
    const { status, text } = await ask(open({ node: logWith({ learners: ['a'] }) }), '/readyz');
    expect([status, text]).toEqual([503, expect.stringContaining('a is a learner')]);
  });

  it('leaves a failure unhandled when only inspections listen', () => {
    const node = logWith({});
    open({ node });
    open({ node });
    node.emit('failed', 'disk');
    expect(node.unheard.mock.calls).toEqual([['disk']]);
  });

  it('still reports a failed snapshot when the inspection is the only listener', () => {
    const node = logWith({});
    open({ node });
    node.emit('snapshotFailed', 'first');
    node.on('snapshotFailed', () => {}).emit('snapshotFailed', 'second');
    expect(node.unheard.mock.calls).toEqual([['first']]);
  });
});

it("/status still shows the other components when one component's `status()` throws", async () => {
  const run = vi.fn();
  const fine = { status: () => 1, commands: { go: { description: 'Goes.', run } } };
  const inspection = open({ broken: { status: (): unknown => JSON.parse('{') }, fine });
  const { json } = await ask(inspection, '/status', { headers: bearer });
  expect(json.parts).toMatchObject({ broken: { error: { code: 'error' } }, fine: { status: 1 } });
  expect((await ask(inspection, '/status/broken', { headers: bearer })).status).toBe(500);
  const headers = { ...bearer, 'content-type': 'application/json' };
  expect((await ask(inspection, '/commands/fine/go', { method: 'POST', headers, body: '{' })).status).toBe(400);
  expect(run).not.toHaveBeenCalled();
});

it.each([{ path: '/cluster/' }])('`inspect` throws on the invalid option %j', (options) => {
  expect(() => inspect({}, options as never)).toThrow(`${Object.keys(options)[0]} is`);
});

it('the coordination status lists a registered service even if its entry is not JSON', async () => {
  await using store = memoryStore();
  await store.put('services/shop/1', 'plain');
  expect(await coordinationPart(store).status()).toMatchObject({ services: [{ service: 'shop', text: 'plain' }] });
});

it("a fleet's health verdict is null until the fleet has read its store", () => {
  expect(supervisorKind.extend({ status: () => null, deploy() {} }, new VirtualClock())!.verdict!()).toBeNull();
});

it('an inspected `Membership` lists up to 500 members and reports failures', () => {
  const methods = { join() {}, leave() {}, setMetadata() {}, members: () => Array(501).fill({}) };
  const group = Object.assign(new EventEmitter(), methods, { status: () => ({ failed: new Error('broken') }) });
  const part = membershipKind.extend(group, new VirtualClock())!;
  const listener = vi.fn();
  part.events!(listener);
  group.emit('failed', { name: 'b' });
  expect(listener.mock.calls).toEqual([[{ name: 'member-failed', message: 'b has failed' }]]);
  expect(part.status!()).toHaveProperty('members.length', 500);
  expect(part.checks!.live).toThrow('broken');
});
