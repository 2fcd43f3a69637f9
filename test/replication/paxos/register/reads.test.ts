import { describe, expect, it } from 'vitest';
import type { RegisterItems } from '../../../../src/entries/paxos/core.js';
import { ballot, ScriptedNode } from './script.js';

const NOTHING = { accepted: null, value: null, applied: {} };
const SEVEN = { accepted: ballot(1, 'b'), value: 7, applied: { b: 1 } };

/** A node that has accepted seven if it is told to, and what it asks for a read. */
function reading(has: 'seven' | 'nothing'): { node: ScriptedNode; id: number; about: RegisterItems['read'] } {
  const node = new ScriptedNode();
  if (has === 'seven') node.receive('b', 'accept', { key: 'k', ballot: ballot(1, 'b'), ...SEVEN, next: null });
  const id = node.read('k');
  const about = node.items('read')[0]!;
  node.stored();
  return { node, id, about };
}

describe('a read', () => {
  it('takes one round trip and writes nothing where a quorum has accepted the same', () => {
    const { node, id, about } = reading('seven');
    const { length } = node.records;
    node.receive('b', 'report', { ...about, ...SEVEN });
    expect(node.told()).toEqual([{ type: 'done', id, value: 7 }]);
    expect(node.records).toHaveLength(length);
  });

  it('finds null where there is nothing', () => {
    const { node, id, about } = reading('nothing');
    node.receive('b', 'report', { ...about, ...NOTHING });
    expect(node.told()).toEqual([{ type: 'done', id, value: null }]);
  });

  it('has a value accepted that may not be chosen yet, before it tells it: the next read must not miss it', () => {
    const { node, id, about } = reading('nothing');
    node.receive('b', 'report', { ...about, ...SEVEN });
    const proposal = node.promised(SEVEN);
    expect(proposal).toMatchObject({ value: 7, applied: { b: 1 } });
    expect(node.told()).toEqual([]);
    node.accepted(proposal);
    expect(node.told()).toEqual([{ type: 'done', id, value: 7 }]);
  });

  it('that nobody answers fails', () => {
    const { node, id } = reading('nothing');
    node.wake(10_000);
    expect(node.told()).toEqual([{ type: 'failed', id, reason: 'timeout', cause: null }]);
  });
});
