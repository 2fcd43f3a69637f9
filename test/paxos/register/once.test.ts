import { describe, expect, it } from 'vitest';
import { compareBallots } from '../../../src/paxos/ballot.ts';
import type { RegisterItems } from '../../../src/paxos/register/messages.ts';
import { ClientTable } from '../../../src/paxos/register/once.ts';
import { resolveRegisterOptions } from '../../../src/paxos/register/options.ts';
import { ballot, ScriptedNode } from './script.ts';

/** Proposes adding 1 to an empty register. One acceptor refuses, so the outcome is unknown. */
function refusedProposal(): { node: ScriptedNode; id: number; round: number } {
  const node = new ScriptedNode();
  const id = node.change('k', 'add', 1);
  const { round } = node.completePrepare().ballot;
  node.receive('c', 'refused', { key: 'k', ballot: ballot(round, 'a'), promised: ballot(round, 'c') });
  node.wake();
  return { node, id, round };
}

describe('a change whose proposal was refused', () => {
  it('is not reapplied if another proposer has adopted it', () => {
    const { node, id, round } = refusedProposal();
    const taken = { accepted: ballot(round, 'c'), value: 101, applied: { a: round, c: round } };
    const proposal = node.completePrepare(taken);
    expect(proposal).toMatchObject({ value: 101, applied: taken.applied });
    node.completeAccept(proposal);
    expect(node.takeOutputs()).toEqual([{ type: 'done', id, value: 1 }]);
  });

  it('is reapplied if the proposal was lost', () => {
    const { node, id, round } = refusedProposal();
    const proposal = node.completePrepare({ accepted: ballot(round, 'c'), value: 100, applied: { c: round } });
    expect(proposal).toMatchObject({ value: 101, applied: { a: round + 2, c: round } });
    node.completeAccept(proposal);
    expect(node.takeOutputs()).toEqual([{ type: 'done', id, value: 101 }]);
  });

  it('is reported as rejected on retry only after a quorum accepts the current value', () => {
    const node = new ScriptedNode();
    const id = node.change('k', 'swap', [null, 1]);
    const { round } = node.completePrepare().ballot;
    node.receive('c', 'refused', { key: 'k', ballot: ballot(round, 'a'), promised: ballot(round, 'c') });
    const taken = { accepted: ballot(round + 1, 'c'), value: 5, applied: { c: 9 } };
    node.receive('c', 'accept', { key: 'k', ballot: taken.accepted, value: 5, applied: taken.applied, next: null });
    node.wake();
    const proposal = node.completePrepare(taken);
    expect(proposal.value).toBe(5);
    node.completeAccept(proposal);
    expect(node.takeOutputs()).toEqual([{ type: 'failed', id, reason: 'rejected', cause: 'it is 5' }]);
  });
});

describe('a change that times out', () => {
  it('fails, and never takes effect, if it was not yet proposed', () => {
    const node = new ScriptedNode({ changeTimeoutMs: 1000 });
    const id = node.change('k', 'add', 1);
    node.stored();
    node.wake(1000);
    expect(node.takeOutputs()).toEqual([{ type: 'failed', id, reason: 'timeout', cause: null }]);
    node.receive('b', 'report', { key: 'k', ballot: ballot(1, 'a'), accepted: null, value: null, applied: {} });
    expect(node.items('accept')).toEqual([]);
  });

  it('fails, and never takes effect, if it was queued behind a proposed change', () => {
    const node = new ScriptedNode({ changeTimeoutMs: 1000 });
    const proposed = node.change('k', 'add', 1);
    node.completePrepare();
    const waiting = node.change('k', 'add', 10);
    node.wake(1000);
    expect(node.takeOutputs()).toEqual([
      { type: 'failed', id: waiting, reason: 'timeout', cause: null },
      { type: 'unknown', id: proposed, reason: 'timeout' },
    ]);
    expect(node.machine.state().rounds).toEqual({});
  });

  it('fails, and never takes effect, even if the rest of its batch proceeds', () => {
    const node = new ScriptedNode({ changeTimeoutMs: 1000 });
    node.change('k', 'add', 100);
    const first = node.completePrepare();
    const late = node.change('k', 'add', 10);
    node.wake(500);
    node.change('k', 'add', 1);
    node.receive('c', 'prepare', { key: 'k', ballot: ballot(99, 'c') }); // so that promises are needed again
    node.completeAccept(first);
    node.takeOutputs();
    node.wake(500);
    expect(node.takeOutputs()).toEqual([{ type: 'failed', id: late, reason: 'timeout', cause: null }]);
    expect(node.completePrepare().value).toBe(101);
  });

  it('has an unknown outcome if it was proposed and phase 1 is being retried', () => {
    const { node, id } = refusedProposal();
    node.wake(10_000);
    expect(node.takeOutputs()).toEqual([{ type: 'unknown', id, reason: 'timeout' }]);
  });

  it('does not free its ballot for reuse, even if the local acceptor ignored the proposal', () => {
    const node = new ScriptedNode({ changeTimeoutMs: 1000, maxUnstoredBytes: 1000 });
    node.completeChange('k', 'add', 1);
    const large = { key: 'l', ballot: ballot(1, 'b'), value: 'x'.repeat(1000), applied: {}, next: null };
    node.receive('b', 'accept', large); // left unflushed, so that the local acceptor is over its limit
    node.change('k', 'add', 10);
    const [{ ballot: used }] = node.items('accept') as [RegisterItems['accept']];
    node.wake(1000);
    node.change('k', 'add', 100);
    expect(node.items('accept').filter((item) => compareBallots(item.ballot, used) === 0)).toEqual([]);
  });

  it('has an unknown outcome if it was proposed', () => {
    const node = new ScriptedNode({ changeTimeoutMs: 1000 });
    const id = node.change('k', 'add', 1);
    node.completePrepare();
    node.wake(1000);
    expect(node.takeOutputs()).toEqual([{ type: 'unknown', id, reason: 'timeout' }]);
  });

  it('stops counting towards `maxPendingChanges`', () => {
    const node = new ScriptedNode({ changeTimeoutMs: 1000, maxPendingChanges: 2 });
    node.change('k', 'add', 1);
    node.read('l');
    node.delete('m');
    expect(node.takeOutputs()).toEqual([{ type: 'failed', id: 3, reason: 'overloaded', cause: null }]);
    node.wake(1000);
    node.takeOutputs();
    node.change('k', 'add', 1);
    expect(node.takeOutputs()).toEqual([]);
  });
});

describe('a change that a client retries with `once`', () => {
  const once = (sequence: number, client = 'c1') => ({ client, sequence });

  it('is applied once, even if retried on another node', () => {
    const node = new ScriptedNode();
    const first = node.change('k', 'add', 1, once(1));
    const proposal = node.completePrepare();
    node.completeAccept(proposal);
    const second = new ScriptedNode({ id: 'b', members: ['a', 'b', 'c'] });
    const { key, ballot: accepted, value, applied } = proposal;
    second.receive('a', 'accept', { key, ballot: accepted, value, applied, next: null });
    second.stored();
    const again = second.change('k', 'add', 1, once(1));
    second.stored();
    const [{ ballot: asked }] = second.items('prepare', 'a') as [typeof proposal];
    second.receive('a', 'report', { key, ballot: asked, accepted, value, applied });
    expect(node.takeOutputs()).toEqual([{ type: 'done', id: first, value: 1 }]);
    expect(second.takeOutputs()).toEqual([{ type: 'done', id: again, value: 1 }]);
  });

  it('is applied once, even if both requests arrive in the same batch', () => {
    const node = new ScriptedNode();
    const command = { type: 'change', key: 'k', name: 'add', argument: 1, once: once(1) } as const;
    node.input(
      { type: 'command', command: { ...command, id: 1 } },
      { type: 'command', command: { ...command, id: 2 } },
    );
    expect(node.completePrepare().value).toBe(1);
  });

  it('stays rejected, even if it would now succeed', () => {
    const node = new ScriptedNode();
    const ask = (): number => node.change('k', 'swap', [5, 6], once(1));
    ask();
    node.completeAccept(node.completePrepare());
    node.completeChange('k', 'set', 5);
    node.takeOutputs();
    const id = ask();
    node.completeAccept(node.items('accept')[0]!);
    const cause = 'it was rejected when it was first made';
    expect(node.takeOutputs()).toEqual([{ type: 'failed', id, reason: 'rejected', cause }]);
  });

  it('has an unknown outcome once the client has made a later change', () => {
    const node = new ScriptedNode();
    node.change('k', 'add', 1, once(2));
    node.completeAccept(node.completePrepare());
    node.takeOutputs();
    const id = node.change('k', 'add', 1, once(1));
    node.completeAccept(node.items('accept')[0]!);
    expect(node.takeOutputs()).toEqual([{ type: 'unknown', id, reason: 'superseded' }]);
  });

  function change(node: ScriptedNode, name: string, argument: unknown, client: string | null) {
    node.change('k', name, argument, client === null ? null : once(1, client));
    node.completeAccept(node.items('accept')[0] ?? node.completePrepare());
    return node.takeOutputs()[0];
  }

  it.each(['c2', null])('returns its original result after a change by client %s', (other) => {
    const node = new ScriptedNode();
    for (const client of ['c1', other]) change(node, 'add', 1, client);
    expect(change(node, 'add', 1, 'c1')).toMatchObject({ type: 'done', value: 1 });
  });

  it('returns its original result after changes by 999 other clients', () => {
    const node = new ScriptedNode();
    change(node, 'add', 1, 'first');
    const command = { type: 'change', key: 'k', name: 'add', argument: 1 } as const;
    const commands = Array.from({ length: 999 }, (_, n) => ({ ...command, id: 100 + n, once: once(1, `c${n}`) }));
    node.input(...commands.map((one) => ({ type: 'command' as const, command: one })));
    node.completeAccept(node.items('accept')[0]!);
    expect(node.takeOutputs()).toHaveLength(999);
    expect(change(node, 'add', 1, 'first')).toMatchObject({ type: 'done', value: 1 });
  });

  it('has an unknown outcome once 64 KiB of later results have evicted its result', () => {
    const node = new ScriptedNode();
    for (const client of 'xyz') change(node, 'set', client.repeat(40_000), client);
    expect(change(node, 'set', '', 'y')).toMatchObject({ value: 'y'.repeat(40_000) });
    expect(change(node, 'set', '', 'x')).toMatchObject({ type: 'unknown', reason: 'superseded' });
  });

  it('is deduplicated for only 100 clients when the register value is as large as a message', () => {
    const node = new ScriptedNode({ maxMessageBytes: 8000 });
    for (let n = 0; n < 110; n++) change(node, 'add', 1, `c${n}`);
    change(node, 'set', 'x'.repeat(8000), null);
    expect(Object.keys(node.register('k')!.applied)).toHaveLength(101);
    expect(node.register('k')!.replies).toEqual([]);
  });

  it('is tracked only for the `maxClients` most recent clients', () => {
    const node = new ScriptedNode({ maxClients: 2 });
    for (const client of ['c1', 'c2', 'c1', 'c3']) {
      node.change('k', 'add', 1, once(node.records.length, client));
      node.completeAccept(node.items('accept')[0] ?? node.completePrepare());
    }
    expect(Object.keys(node.register('k')!.applied).sort()).toEqual(['a', 'client c1', 'client c3']);
  });
});

describe('the cached results of a register', () => {
  const accepted = ballot(0, 'b');
  const content = { value: 7, applied: { 'client x': 1, 'client y': 1 } };
  const replies = [{ client: 'x', value: 3 }, { client: 'y' }];

  function set(node: ScriptedNode, value: unknown, client: string) {
    node.change('k', 'set', value, { client, sequence: 1 });
    node.completeAccept(node.items('accept')[0] ?? node.completePrepare());
    return node.takeOutputs()[0];
  }

  function restored(cached: Pick<RegisterItems['accept'], 'replies'>): ScriptedNode {
    const record = { type: 'accepted', key: 'k', accepted, next: null, ...content, ...cached } as const;
    return new ScriptedNode({ records: [{ type: 'admitted' }, record] });
  }

  it('answer a retry with `null` if that was its original result', () => {
    const node = restored({ replies: [{ client: 'x', value: null }] });
    expect(set(node, null, 'x')).toMatchObject({ type: 'done', value: null });
  });

  it('cover only the latest client if an older version wrote the register', () => {
    expect(['x', 'y'].map((client) => set(restored({}), 0, client))).toMatchObject([
      { type: 'unknown', reason: 'superseded' },
      { type: 'done', value: 7 },
    ]);
  });

  it('include the latest result even if the value fills a message', () => {
    const node = new ScriptedNode({ maxMessageBytes: 8000 });
    set(node, 'x'.repeat(8000), 'x');
    expect(set(node, '', 'x')).toMatchObject({ type: 'done', value: 'x'.repeat(8000) });
  });

  it('survive a promise to another proposer', () => {
    const node = restored({ replies });
    node.receive('b', 'prepare', { key: 'k', ballot: ballot(9, 'b') });
    expect(node.items('report')).toMatchObject([{ replies }]);
  });

  it('are sent to a recovering member', () => {
    const node = restored({ replies });
    node.input({ type: 'message', from: 'b', message: { type: 'recover', ballot: ballot(9, 'b'), after: '' } });
    expect(node.sent()).toMatchObject([{ message: { registers: [{ replies }] } }]);
  });

  it.each([
    ['local', { replies }, {}],
    ['remote', {}, { replies }],
  ])('are kept if only the %s acceptor reports them for a ballot', (_, local, remote) => {
    const node = restored(local);
    node.change('k', 'add', 1);
    expect(node.completePrepare({ accepted, ...content, ...remote }).replies).toContainEqual(replies[0]);
  });
});

it('a large register value evicts no client within an explicit `maxClients`', () => {
  const node = new ScriptedNode({ maxClients: 150, maxMessageBytes: 8000 });
  const applied = Object.fromEntries(Array.from({ length: 150 }, (_, n) => [`client c${n}`, 1]));
  node.change('k', 'set', 'x'.repeat(8000));
  expect(node.completePrepare({ accepted: ballot(0, 'b'), value: 1, applied }).applied).toMatchObject(applied);
});

/** A client table in which each client has made one change, with the given result. */
function tableWith(results: Record<string, unknown>, limits: { minClients?: number; maxClients?: number } = {}) {
  const options = resolveRegisterOptions({ id: 'a', members: ['a'], changes: {}, ...limits });
  const table = new ClientTable({ value: null, applied: {} }, options);
  for (const [client, value] of Object.entries(results))
    table.recordResult({ client, sequence: 1 }, { value, failure: null, cause: null });
  return table;
}

it('an old change is not applied again after a later change of its client was rejected', () => {
  const table = tableWith({ x: 1 });
  table.recordResult({ client: 'x', sequence: 2 }, { value: 1, failure: 'rejected', cause: null });
  expect([1, 2, 3].map((sequence) => table.earlierResult({ client: 'x', sequence })?.failure)).toEqual([
    'superseded',
    'rejected',
    undefined,
  ]);
});

it('a rejected change frees the cached result of its client only', () => {
  const table = tableWith({ x: 1, y: 2 });
  table.recordResult({ client: 'y', sequence: 2 }, { value: 2, failure: 'rejected', cause: null });
  expect(table.contentWith(2, 10_000).replies).toEqual([{ client: 'x', value: 1 }]);
});

it('an evicted client leaves no cached result', () => {
  expect(tableWith({ x: 1, y: 2, z: 3 }, { maxClients: 2 }).contentWith(3, 10_000).replies).toEqual([
    { client: 'y', value: 2 },
    { client: 'z' },
  ]);
});

it("if the message is full, only the latest client keeps a cached result that equals the register's value", () => {
  expect(tableWith({ x: 1, y: 1 }).contentWith(1, 0).replies).toEqual([{ client: 'y' }]);
});

it('a register reserves space for at most `minClients` clients', () => {
  const reserved = (results: Record<string, number>) => tableWith(results, { minClients: 2 }).reservedBytes;
  expect(reserved({ x: 1, y: 2 })).toBeGreaterThan(reserved({ x: 1 }));
  expect(reserved({ x: 1, y: 2, z: 3 })).toBe(reserved({ x: 1, y: 2 }));
});

it("cached results reported for an older ballot do not restore that ballot's value", () => {
  const record = { type: 'accepted', key: 'k', accepted: ballot(0, 'c'), next: null, value: 10, applied: {} } as const;
  const node = new ScriptedNode({ records: [{ type: 'admitted' }, record] });
  const older = { accepted: ballot(0, 'b'), value: 1, applied: { 'client x': 1 }, replies: [{ client: 'x' }] };
  node.change('k', 'add', 1);
  expect(node.completePrepare(older).value).toBe(11);
});
