import type { Question } from '../cache/subject.ts';
import { Child } from '../child.ts';
import type { Case, Suite } from '../harness.ts';
import { peer } from '../peers.ts';

/*
 * Measures a hit and an evicting write, with 10,000 entries and 16-character keys. Every cache uses a `Map`, so a plain
 * `Map` is the lower bound for a hit.
 */

const program = new URL('../cache/subject.ts', import.meta.url);

/** The first entry is the default policy, which is compared with the peer. */
const SUBJECTS: readonly (readonly [suffix: string, subject: string, peer?: string])[] = [
  ['', 'default'],
  ['', 'lru-cache', 'lru-cache'],
  [' with Sieve', 'Sieve'],
  [' with Lru', 'Lru'],
  [' with WTinyLfu', 'WTinyLfu'],
  [' of a Map alone', 'Map'],
];

const OPERATIONS = [
  ['hit', 'hit', false],
  ['hit of a value that expires', 'hit', true],
  ['write that evicts', 'evict', false],
] as const;

function casesOf([suffix, subject, peerName]: (typeof SUBJECTS)[number]): Case[] {
  const measured = subject === 'Map' ? OPERATIONS.slice(0, 1) : OPERATIONS;
  return measured.map(([title, what, expire]) => {
    const child = new Child<Question, number>(program);
    return {
      name: `${title}${suffix}`,
      unit: 'ns/op',
      ...(peerName === undefined ? {} : { peer: peer(peerName) }),
      measure: (seconds) => child.ask({ subject, what, expire, seconds }),
      restart: () => child.close(),
      close: () => child.close(),
    };
  });
}

const suite: Suite = () => SUBJECTS.flatMap(casesOf);

export default suite;
