import { describe, expect, it, vi } from 'vitest';
import type { NodeId, Outgoing } from '../../../src/entries/core.ts';
import type { RegisterMessage, RegisterRecord } from '../../../src/entries/paxos/core.ts';
import { KeyOrder } from '../../../src/paxos/register/key-order.ts';
import { ballot, ScriptedNode } from './script.ts';

type Recover = RegisterMessage & { type: 'recover' };
type Registers = RegisterMessage & { type: 'registers' };

/** A node whose journal is empty, because it is new or was lost. */
const blankNode = (): ScriptedNode => new ScriptedNode({ records: [] });

/** The last `recover` request that the node sent to a peer. */
function recoverRequest(node: ScriptedNode, to: NodeId): Recover {
  const asked = node.sent().filter((one): one is Outgoing<Recover> => one.to === to && one.message.type === 'recover');
  return asked.at(-1)!.message;
}

/** Delivers a reply to a `recover` request. */
function reply(node: ScriptedNode, from: NodeId, { ballot, after }: Recover, fields: Partial<Registers> = {}): void {
  const nothing = { refusedBy: null, admitted: true, registers: [], next: null };
  node.input({ type: 'message', from, message: { type: 'registers', ballot, after, ...nothing, ...fields } });
}

describe('a node that lost its journal', () => {
  it('does not vote until it has recovered from all other members', () => {
    const node = blankNode();
    const asked = recoverRequest(node, 'b');
    const prepare = { key: 'k', ballot: ballot(9_000_000, 'b') };
    node.receive('b', 'prepare', prepare);
    reply(node, 'b', asked);
    node.receive('b', 'prepare', prepare);
    expect(node.items('report')).toEqual([]);
    reply(node, 'c', asked);
    node.receive('b', 'prepare', prepare);
    expect(node.items('report')).toHaveLength(1);
    expect(node.takeOutputs()).toEqual([{ type: 'admitted' }]);
  });

  it('adopts the newest value that any peer has accepted for each register', () => {
    const node = blankNode();
    const asked = recoverRequest(node, 'b');
    const register = { key: 'k', accepted: ballot(3, 'b'), value: 3, applied: { b: 3 } };
    reply(node, 'b', asked, { registers: [register] });
    reply(node, 'c', asked, { registers: [{ ...register, accepted: ballot(2, 'c'), value: 2 }] });
    expect(node.register('k')).toEqual({
      promised: asked.ballot,
      accepted: ballot(3, 'b'),
      value: 3,
      applied: { b: 3 },
    });
    expect(new ScriptedNode({ records: node.records }).register('k')).toEqual(node.register('k'));
  });

  it('queues changes during recovery and starts them afterwards', () => {
    const node = blankNode();
    const asked = recoverRequest(node, 'b');
    node.change('k', 'add', 1);
    expect(node.items('prepare')).toEqual([]);
    for (const other of ['b', 'c']) reply(node, other, asked);
    expect(node.items('prepare')).toHaveLength(1);
  });

  it('recovers with a ballot far above the highest ballot that its peers have seen', () => {
    const node = blankNode();
    reply(node, 'b', recoverRequest(node, 'b'), { refusedBy: ballot(5_000_000, 'c') });
    expect(recoverRequest(node, 'b').ballot.round).toBeGreaterThan(6_000_000);
  });

  it('requests the next page when the registers do not fit in one reply', () => {
    const node = blankNode();
    const asked = recoverRequest(node, 'b');
    reply(node, 'b', asked, { next: 'k' });
    expect(recoverRequest(node, 'b')).toEqual({ ...asked, after: 'k' });
    reply(node, 'c', asked);
    expect(node.takeOutputs()).toEqual([]);
    reply(node, 'b', { ...asked, after: 'k' });
    expect(node.takeOutputs()).toEqual([{ type: 'admitted' }]);
  });

  it('drops a page while its disk is behind, and requests the page again', () => {
    const node = new ScriptedNode({ records: [], maxUnstoredBytes: 1000 });
    const asked = recoverRequest(node, 'b');
    const register = (key: string) => ({ key, accepted: ballot(3, 'b'), value: 'x'.repeat(1000), applied: {} });
    reply(node, 'b', asked, { registers: [register('k')], next: 'k' });
    const rest = recoverRequest(node, 'b');
    reply(node, 'b', rest, { registers: [register('l')] });
    expect(node.register('l')).toBeUndefined();
    node.stored();
    node.wake();
    expect(recoverRequest(node, 'b')).toEqual(rest);
    reply(node, 'b', rest, { registers: [register('l')] });
    expect(node.register('l')).toMatchObject({ value: 'x'.repeat(1000) });
  });

  it('restarts recovery with all peers if one of them has also lost its journal', () => {
    const node = blankNode();
    const first = recoverRequest(node, 'b');
    reply(node, 'c', first);
    reply(node, 'b', first, { admitted: false });
    const second = recoverRequest(node, 'c');
    expect(second.ballot.round).toBeGreaterThan(first.ballot.round);
    reply(node, 'b', second, { admitted: false });
    expect(node.takeOutputs()).toEqual([]);
    reply(node, 'c', second);
    expect(node.takeOutputs()).toEqual([{ type: 'admitted' }]);
  });

  it('recovers at most `maxRegisters` registers per cluster member', () => {
    const node = new ScriptedNode({ records: [], maxRegisters: 2 });
    const asked = recoverRequest(node, 'b');
    const registers = Array.from({ length: 7 }, (_, i) => {
      return { key: `k${i}`, accepted: ballot(3, 'b'), value: 3, applied: {} };
    });
    reply(node, 'b', asked, { registers });
    expect(node.machine.state().registerCount).toBe(0);
    reply(node, 'b', asked, { registers: registers.slice(0, 6) });
    expect(node.machine.state().registerCount).toBe(6);
  });

  it('resends `recover` to peers that have not replied', () => {
    const node = blankNode();
    reply(node, 'b', recoverRequest(node, 'b'));
    node.wake(200);
    expect(node.sent().map(({ to }) => to)).toEqual(['c']);
  });
});

describe('a member that receives `recover`', () => {
  const recover = (node: ScriptedNode, round: number, after = ''): Registers => {
    node.input({ type: 'message', from: 'b', message: { type: 'recover', ballot: ballot(round, 'b'), after } });
    return node.sent().at(-1)!.message as Registers;
  };

  it('refuses older ballots from then on, even for registers that do not exist', () => {
    const node = new ScriptedNode();
    node.completeChange('k', 'set', 7);
    node.sent();
    const { registers, next } = recover(node, 50);
    expect([registers, next]).toMatchObject([[{ key: 'k', value: 7 }], null]);
    for (const key of ['k', 'l']) node.receive('c', 'prepare', { key, ballot: ballot(49, 'c') });
    expect(node.items('refused', 'c')).toHaveLength(2);
  });

  it("ignores a request that uses another member's ballot", () => {
    const node = new ScriptedNode();
    const message = { type: 'recover', ballot: ballot(50, 'c'), after: '' } as const;
    node.input({ type: 'message', from: 'b', message });
    expect([node.sent(), node.machine.state().floor]).toEqual([[], null]);
  });

  it('replies only once the fence is durable', () => {
    const node = new ScriptedNode();
    const message = { type: 'recover', ballot: ballot(50, 'b'), after: '' } as const;
    node.input({ type: 'message', from: 'b', message });
    expect(node.sent()).toMatchObject([{ message: { type: 'registers' }, after: 1 }]);
  });

  it('does not lower a fence that it restored from its journal', () => {
    const node = new ScriptedNode({ records: [{ type: 'admitted' }, { type: 'fence', ballot: ballot(60, 'c') }] });
    recover(node, 50);
    node.receive('c', 'prepare', { key: 'k', ballot: ballot(55, 'c') });
    expect(node.items('refused', 'c')).toMatchObject([{ promised: ballot(60, 'c') }]);
  });

  it('refuses a ballot unless it is higher than every ballot seen so far', () => {
    const node = new ScriptedNode();
    node.receive('c', 'prepare', { key: 'k', ballot: ballot(50, 'c') });
    expect(recover(node, 50)).toMatchObject({ refusedBy: ballot(50, 'c'), registers: [] });
    expect(recover(node, 51)).toMatchObject({ refusedBy: null });
  });

  it('sends its registers in pages, in key order', () => {
    const node = new ScriptedNode({ maxMessageBytes: 1200 });
    for (const key of ['m', 'k', 'l']) node.completeChange(key, 'set', 7);
    const first = recover(node, 50);
    expect([first.registers.map(({ key }) => key), first.next]).toEqual([['k', 'l'], 'l']);
    const second = recover(node, 50, 'l');
    expect([second.registers.map(({ key }) => key), second.next]).toEqual([['m'], null]);
  });

  it('scans its registers once for paging, however many pages it sends', () => {
    const { node, count } = scanCountingNode(100);
    const { listed } = count;
    let parts = 0;
    for (let next: string | null = ''; next !== null; parts++) next = recover(node, 50, next).next;
    expect([parts, count.listed - listed]).toEqual([50, 2]); // the second scan fences older ballots
  });

  it('reflects registers created or deleted between pages', () => {
    const { node } = scanCountingNode(6);
    expect(recover(node, 50).next).toBe('k01');
    for (const key of ['k00', 'k015', 'k02']) node.completeChange(key, 'set', 7);
    node.delete('k03');
    const proposal = node.completePrepare();
    for (const from of ['b', 'c']) node.completeAccept(proposal, from); // so that the register is garbage-collected
    const second = recover(node, 50, 'k01');
    expect(second.registers.map(({ key }) => key)).toEqual(['k015', 'k02']);
    expect(recover(node, 50, 'k02').registers.map(({ key }) => key)).toEqual(['k04', 'k05']);
  });
});

describe('the sorted key index for recovery', () => {
  it('stops being updated when no page has been requested for a long time', () => {
    const { node } = scanCountingNode(6);
    node.input({ type: 'message', from: 'b', message: { type: 'recover', ballot: ballot(50, 'b'), after: '' } });
    const added = vi.spyOn(KeyOrder.prototype, 'add');
    node.wake(10_001);
    for (const key of ['l', 'm', 'n']) node.receive('c', 'prepare', { key, ballot: ballot(60, 'c') });
    expect(added).not.toHaveBeenCalled();
    added.mockRestore();
  });
});

/** A node whose registers fit two per page, with a counter of full scans of its registers. */
function scanCountingNode(size: number): { node: ScriptedNode; count: { listed: number } } {
  const records = Array.from({ length: size }, (_, i): RegisterRecord => {
    const key = `k${String(i).padStart(2, '0')}`;
    return { type: 'accepted', key, accepted: ballot(1, 'c'), value: 7, applied: {}, next: null };
  });
  const node = new ScriptedNode({ records: [{ type: 'admitted' }, ...records], maxMessageBytes: 1200 });
  const count = { listed: 0 };
  const state = node.machine.state();
  state.registers = new Proxy(state.registers, {
    ownKeys: (registers) => {
      count.listed++;
      return Reflect.ownKeys(registers);
    },
  });
  return { node, count };
}

it("register recovery completes despite a late duplicate of a peer's first page", () => {
  const node = blankNode();
  const asked = recoverRequest(node, 'b');
  reply(node, 'b', asked, { next: 'k' });
  reply(node, 'b', { ...asked, after: 'k' });
  reply(node, 'b', asked, { next: 'k' });
  reply(node, 'c', asked);
  expect(node.takeOutputs()).toEqual([{ type: 'admitted' }]);
});

it.each([
  [100, 'k'],
  [1200, 'l'],
])('the first recovery page for a peer with a %i-byte message limit ends at key %s', (maxBytes, next) => {
  const node = new ScriptedNode();
  for (const key of 'klm')
    node.receive('c', 'accept', { key, ballot: ballot(1, 'c'), value: 1, applied: {}, next: null });
  node.command({ type: 'limit', peer: 'b', maxBytes });
  node.input({ type: 'message', from: 'b', message: { type: 'recover', ballot: ballot(9, 'b'), after: '' } });
  expect(node.sent().at(-1)).toMatchObject({ message: { type: 'registers', next } });
});

describe('the retry of a recovering node', () => {
  const page = (bytes: number, next: string | null): Partial<Registers> => {
    const register = { key: 'k', accepted: ballot(1, 'b'), value: new Uint8Array(bytes / 2), applied: {} };
    return { registers: [register, { ...register, key: 'l' }], next };
  };

  it('waits for the transfer time at 2 Mbit/s after each copy of a large page', () => {
    const node = blankNode();
    const asked = recoverRequest(node, 'b');
    for (let copy = 0; copy < 2; copy++) {
      reply(node, 'b', asked, page(1_000_000, 'l'));
      expect(node.machine.state().timers.recover - node.now).toBeCloseTo(4000, -2);
      node.wake(1000);
    }
  });

  it.each([
    ['a small page', 2, 'l'],
    ['the last page of a member', 1_000_000, null],
  ])('is not rescheduled after %s', (_, bytes, next) => {
    const node = blankNode();
    const { recover } = node.machine.state().timers;
    reply(node, 'b', recoverRequest(node, 'b'), page(bytes, next));
    expect(node.machine.state().timers.recover).toBe(recover);
  });
});
