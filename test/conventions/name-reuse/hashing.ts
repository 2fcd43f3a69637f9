import { expect } from 'vitest';
import * as hashing from 'quorate/hashing';
import { BoundedLoads, type ConsistentHash } from 'quorate/hashing';
import { ketamaRing, md5 } from 'quorate/hashing/node';
import type { Rows } from '../parts.ts';

type HashClass = new (nodes: string[], options?: object) => ConsistentHash;

const NODES = ['a', 'b', 'c', 'd'];
const REQUIRED_OPTIONS: Readonly<Record<string, object>> = { AnchorHash: { capacity: 8 }, KetamaRing: { md5 } };

const placementOf = (hash: ConsistentHash) => Array.from({ length: 100 }, (_, key) => hash.get(`key ${key}`));

function checkReAddedNode(hash: ConsistentHash): void {
  const before = placementOf(hash);
  hash.remove('b');
  expect(placementOf(hash)).not.toContain('b');
  hash.add('b');
  expect(placementOf(hash)).toEqual(before);
}

// `Ring` is the base class of the other rings.
const classes = Object.entries(hashing as object as Record<string, HashClass>).filter(
  ([name, { prototype }]) => name !== 'Ring' && 'getN' in Object(prototype),
);

export default {
  hashing: {
    ...Object.fromEntries(
      classes.map(([name, Class]) => [
        `\`${name}\` gives a re-added node its keys back`,
        () => checkReAddedNode(new Class(NODES, REQUIRED_OPTIONS[name])),
      ]),
    ),

    '`BoundedLoads` ignores the release of leases acquired before their node was re-added'() {
      const [used, fresh] = [new BoundedLoads(['a', 'b', 'c']), new BoundedLoads(['a', 'b', 'c'])];
      const acquire = (nodes: BoundedLoads) => Array.from({ length: 20 }, () => nodes.acquire('hot')!);
      const old = acquire(used);
      used.remove(old[0]!.node);
      used.add(old[0]!.node);
      for (const lease of old) lease.done();
      expect(acquire(used).map(({ node }) => node)).toEqual(acquire(fresh).map(({ node }) => node));
    },
  },

  'hashing/node': {
    '`ketamaRing` gives a re-added node its keys back': () => checkReAddedNode(ketamaRing(NODES)),
  },
} satisfies Rows;
