import { describe, expect, it } from 'vitest';
import { replaceNodes } from 'quorate/balancer';
import { HashRing, Maglev } from 'quorate/hashing';

describe('`replaceNodes` on a hash', () => {
  it('removes a node when the rest of the list is unchanged', () => {
    const ring = new HashRing(['a', 'b']);
    replaceNodes(ring, ['a']);
    expect(ring.nodes).toEqual(['a']);
  });

  it('changes a weight when the names are unchanged', () => {
    const ring = new HashRing(['a', 'b']);
    replaceNodes(ring, { a: 1, b: 0 });
    expect(ring.getN('key', 2)).toEqual(['a']);
  });

  it('places no key after an empty list', () => {
    const ring = new HashRing(['a']);
    ring.get('key');
    replaceNodes(ring, []);
    expect(ring.get('key')).toBeUndefined();
  });

  it('does not count the nodes of earlier lists towards the size limit', () => {
    const hash = new Maglev([], { tableSize: 7 });
    for (const node of 'abcdefghij') replaceNodes(hash, [node]);
    expect(hash.nodes).toEqual(['j']);
  });
});
