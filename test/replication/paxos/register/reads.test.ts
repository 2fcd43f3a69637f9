import { describe, expect, it } from 'vitest';
import type { RegisterItems } from '../../../../src/entries/paxos/core.js';
import { ballot, ScriptedNode } from './script.js';

const NOTHING = { accepted: null, value: null, applied: {} };
const SEVEN = { accepted: ballot(1, 'b'), value: 7, applied: { b: 1 } };

/** Starts a read on a node that has accepted either 7 or nothing, and returns the request that it sends. */
function startRead(has: 'seven' | 'nothing'): { node: ScriptedNode; id: number; about: RegisterItems['read'] } {
  const node = new ScriptedNode();
  if (has === 'seven') node.receive('b', 'accept', { key: 'k', ballot: ballot(1, 'b'), ...SEVEN, next: null });
  const id = node.read('k');
  const about = node.items('read')[0]!;
  node.stored();
  return { node, id, about };
}

describe('a read', () => {
  it('takes one round trip and writes nothing if a quorum has accepted the same value', () => {
    const { node, id, about } = startRead('seven');
    const { length } = node.records;
    node.receive('b', 'report', { ...about, ...SEVEN });
    expect(node.takeOutputs()).toEqual([{ type: 'done', id, value: 7 }]);
    expect(node.records).toHaveLength(length);
  });

  it('returns null for a missing register', () => {
    const { node, id, about } = startRead('nothing');
    node.receive('b', 'report', { ...about, ...NOTHING });
    expect(node.takeOutputs()).toEqual([{ type: 'done', id, value: null }]);
  });

  it('writes back a possibly unchosen value before returning it, so later reads also see it', () => {
    const { node, id, about } = startRead('nothing');
    node.receive('b', 'report', { ...about, ...SEVEN });
    const proposal = node.completePrepare(SEVEN);
    expect(proposal).toMatchObject({ value: 7, applied: { b: 1 } });
    expect(node.takeOutputs()).toEqual([]);
    node.completeAccept(proposal);
    expect(node.takeOutputs()).toEqual([{ type: 'done', id, value: 7 }]);
  });

  it('times out if no peer replies', () => {
    const { node, id } = startRead('nothing');
    node.wake(10_000);
    expect(node.takeOutputs()).toEqual([{ type: 'failed', id, reason: 'timeout', cause: null }]);
  });
});
