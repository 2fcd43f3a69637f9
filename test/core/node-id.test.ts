import { describe, expect, it } from 'vitest';
import { checkNodeId, isNodeId, MAX_NODE_ID_LENGTH } from '../../src/entries/core.ts';

describe('node id validation', () => {
  it.each(['a', 'n1', '10.0.0.1:4100', '!~', 'x'.repeat(MAX_NODE_ID_LENGTH)])('accepts %j', (id) => {
    expect(checkNodeId('id', id)).toBe(id);
  });

  it.each(['constructor', 'toString', 'hasOwnProperty', '__proto__'])('rejects the built-in property name %j', (id) => {
    expect(isNodeId(id)).toBe(false);
    expect(() => checkNodeId('peer', id)).toThrow('not a built-in property name');
  });

  it.each(['', ' ', 'a b', 'ü', '\n', 'x'.repeat(MAX_NODE_ID_LENGTH + 1), 7, null, undefined, ['a']])(
    'rejects %j',
    (id) => {
      expect(isNodeId(id)).toBe(false);
      expect(() => checkNodeId('peer', id)).toThrow(/^peer is .*; it must be 1 to 128 printable ASCII characters/);
    },
  );
});
