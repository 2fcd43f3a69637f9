import { describe, expect, it } from 'vitest';
import type { RegisterItems } from '../../../../src/entries/paxos/core.js';
import { compareBallots } from '../../../../src/replication/paxos/ballot.js';
import { ballot, ScriptedNode } from './script.js';

/** Proposes adding 1 to an empty register. One acceptor refuses, so the outcome is unknown. */
function refused(): { node: ScriptedNode; id: number; round: number } {
  const node = new ScriptedNode();
  const id = node.change('k', 'add', 1);
  const { round } = node.promised().ballot;
  node.receive('c', 'refused', { key: 'k', ballot: ballot(round, 'a'), promised: ballot(round, 'c') });
  node.wake();
  return { node, id, round };
}

describe('a change whose proposal was refused', () => {
  it('is not reapplied if another proposer has adopted it', () => {
    const { node, id, round } = refused();
    const taken = { accepted: ballot(round, 'c'), value: 101, applied: { a: round, c: round } };
    const proposal = node.promised(taken);
    expect(proposal).toMatchObject({ value: 101, applied: taken.applied });
    node.accepted(proposal);
    expect(node.told()).toEqual([{ type: 'done', id, value: 1 }]);
  });

  it('is reapplied if the proposal was lost', () => {
    const { node, id, round } = refused();
    const proposal = node.promised({ accepted: ballot(round, 'c'), value: 100, applied: { c: round } });
    expect(proposal).toMatchObject({ value: 101, applied: { a: round + 2, c: round } });
    node.accepted(proposal);
    expect(node.told()).toEqual([{ type: 'done', id, value: 101 }]);
  });

  it('re-proposes the current value if the retry is rejected, so the first attempt cannot win', () => {
    const node = new ScriptedNode();
    const id = node.change('k', 'swap', [null, 1]);
    const { round } = node.promised().ballot;
    node.receive('c', 'refused', { key: 'k', ballot: ballot(round, 'a'), promised: ballot(round, 'c') });
    const taken = { accepted: ballot(round + 1, 'c'), value: 5, applied: { c: 9 } };
    node.receive('c', 'accept', { key: 'k', ballot: taken.accepted, value: 5, applied: taken.applied, next: null });
    node.wake();
    const proposal = node.promised(taken);
    expect(proposal.value).toBe(5);
    node.accepted(proposal);
    expect(node.told()).toEqual([{ type: 'failed', id, reason: 'rejected', cause: 'it is 5' }]);
  });
});

describe('a change that times out', () => {
  it('fails, and never takes effect, if it was not yet proposed', () => {
    const node = new ScriptedNode({ changeTimeoutMs: 1000 });
    const id = node.change('k', 'add', 1);
    node.stored();
    node.wake(1000);
    expect(node.told()).toEqual([{ type: 'failed', id, reason: 'timeout', cause: null }]);
    node.receive('b', 'report', { key: 'k', ballot: ballot(1, 'a'), accepted: null, value: null, applied: {} });
    expect(node.items('accept')).toEqual([]);
  });

  it('fails, and never takes effect, if it was queued behind a proposed change', () => {
    const node = new ScriptedNode({ changeTimeoutMs: 1000 });
    const proposed = node.change('k', 'add', 1);
    node.promised();
    const waiting = node.change('k', 'add', 10);
    node.wake(1000);
    expect(node.told()).toEqual([
      { type: 'failed', id: waiting, reason: 'timeout', cause: null },
      { type: 'unknown', id: proposed, reason: 'timeout' },
    ]);
    expect(node.machine.state().rounds).toEqual({});
  });

  it('fails, and never takes effect, even if the rest of its batch proceeds', () => {
    const node = new ScriptedNode({ changeTimeoutMs: 1000 });
    node.change('k', 'add', 100);
    const first = node.promised();
    const late = node.change('k', 'add', 10);
    node.wake(500);
    node.change('k', 'add', 1);
    node.receive('c', 'prepare', { key: 'k', ballot: ballot(99, 'c') }); // so that promises are needed again
    node.accepted(first);
    node.told();
    node.wake(500);
    expect(node.told()).toEqual([{ type: 'failed', id: late, reason: 'timeout', cause: null }]);
    expect(node.promised().value).toBe(101);
  });

  it('has an unknown outcome if it was proposed and phase 1 is being retried', () => {
    const { node, id } = refused();
    node.wake(10_000);
    expect(node.told()).toEqual([{ type: 'unknown', id, reason: 'timeout' }]);
  });

  it('does not free its ballot for reuse, even if the local acceptor ignored the proposal', () => {
    const node = new ScriptedNode({ changeTimeoutMs: 1000, maxUnstoredBytes: 1000 });
    node.changed('k', 'add', 1);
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
    node.promised();
    node.wake(1000);
    expect(node.told()).toEqual([{ type: 'unknown', id, reason: 'timeout' }]);
  });

  it('stops counting towards `maxPendingChanges`', () => {
    const node = new ScriptedNode({ changeTimeoutMs: 1000, maxPendingChanges: 2 });
    node.change('k', 'add', 1);
    node.read('l');
    node.delete('m');
    expect(node.told()).toEqual([{ type: 'failed', id: 3, reason: 'overloaded', cause: null }]);
    node.wake(1000);
    node.told();
    node.change('k', 'add', 1);
    expect(node.told()).toEqual([]);
  });
});

describe('a change that a client retries with `once`', () => {
  const once = (sequence: number, client = 'c1') => ({ client, sequence });

  it('is applied once, even if retried on another node', () => {
    const node = new ScriptedNode();
    const first = node.change('k', 'add', 1, once(1));
    const proposal = node.promised();
    node.accepted(proposal);
    const second = new ScriptedNode({ id: 'b', members: ['a', 'b', 'c'] });
    const { key, ballot: accepted, value, applied } = proposal;
    second.receive('a', 'accept', { key, ballot: accepted, value, applied, next: null });
    second.stored();
    const again = second.change('k', 'add', 1, once(1));
    second.stored();
    const [{ ballot: asked }] = second.items('prepare', 'a') as [typeof proposal];
    second.receive('a', 'report', { key, ballot: asked, accepted, value, applied });
    expect(node.told()).toEqual([{ type: 'done', id: first, value: 1 }]);
    expect(second.told()).toEqual([{ type: 'done', id: again, value: 1 }]);
  });

  it('is applied once, even if both requests arrive in the same batch', () => {
    const node = new ScriptedNode();
    const command = { type: 'change', key: 'k', name: 'add', argument: 1, once: once(1) } as const;
    node.input(
      { type: 'command', command: { ...command, id: 1 } },
      { type: 'command', command: { ...command, id: 2 } },
    );
    expect(node.promised().value).toBe(1);
  });

  it('stays rejected, even if it would now succeed', () => {
    const node = new ScriptedNode();
    const ask = (): number => node.change('k', 'swap', [5, 6], once(1));
    ask();
    node.accepted(node.promised());
    node.changed('k', 'set', 5);
    node.told();
    const id = ask();
    node.accepted(node.items('accept')[0]!);
    const cause = 'it was rejected when it was first made';
    expect(node.told()).toEqual([{ type: 'failed', id, reason: 'rejected', cause }]);
  });

  it('has an unknown outcome once the client has made a later change', () => {
    const node = new ScriptedNode();
    node.change('k', 'add', 1, once(2));
    node.accepted(node.promised());
    node.told();
    const id = node.change('k', 'add', 1, once(1));
    node.accepted(node.items('accept')[0]!);
    expect(node.told()).toEqual([{ type: 'unknown', id, reason: 'superseded' }]);
  });

  function change(node: ScriptedNode, name: string, argument: unknown, client: string | null) {
    node.change('k', name, argument, client === null ? null : once(1, client));
    node.accepted(node.items('accept')[0] ?? node.promised());
    return node.told()[0];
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
    node.accepted(node.items('accept')[0]!);
    expect(node.told()).toHaveLength(999);
    expect(change(node, 'add', 1, 'first')).toMatchObject({ type: 'done', value: 1 });
  });

  it('has an unknown outcome once 64 KiB of later results have evicted its result', () => {
    const node = new ScriptedNode();
    for (const client of 'xyz') change(node, 'set', client.repeat(40_000), client);
    expect(change(node, 'set', '', 'y')).toMatchObject({ value: 'y'.repeat(40_000) });
    expect(change(node, 'set', '', 'x')).toMatchObject({ type: 'unknown', reason: 'superseded' });
  });

  it('is tracked for only 100 clients when the value fills the message', () => {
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
      node.accepted(node.items('accept')[0] ?? node.promised());
    }
    expect(Object.keys(node.register('k')!.applied).sort()).toEqual(['a', 'client c1', 'client c3']);
  });
});
