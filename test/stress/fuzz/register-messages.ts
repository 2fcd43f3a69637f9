import type { Ballot, RegisterMessage, RegisterRecord } from '../../../src/entries/paxos/core.ts';
import type { Random } from './random.ts';
import { anyValue } from './values.ts';

const KEYS = ['k', 'l', 'm'];
type Count = () => number;

const key = (random: Random): string => (random.oneIn(8) ? random.name() : random.pick(KEYS));

const ballot = (random: Random, count: Count): Ballot => {
  return {
    round: 1 + Math.min(count(), 2 ** 45),
    proposer: random.oneIn(8) ? random.name() : random.pick(['a', 'b', 'c']),
  };
};

const ballotOrNull = (random: Random, count: Count): Ballot | null => (random.oneIn(4) ? null : ballot(random, count));

const accepted = (random: Random, count: Count): { value: unknown; applied: Record<string, number> } => {
  const names = ['a', 'b', 'client x'].filter(() => random.oneIn(2));
  return {
    value: random.oneIn(4) ? anyValue(random) : random.below(9),
    applied: Object.fromEntries(names.map((name) => [name, count()])),
  };
};

/** Generates a valid `RegisterNode` message. Rounds are sometimes small, so that they collide. */
export function registerMessage(random: Random, count: Count = () => random.count()): RegisterMessage {
  const about = { ballot: ballot(random, count), after: random.oneIn(2) ? '' : key(random) };
  if (random.oneIn(10)) return { type: 'recover', ...about };
  if (random.oneIn(6)) {
    const registers = random.list(3, () => {
      return { key: key(random), accepted: ballot(random, count), ...accepted(random, count) };
    });
    const [refusedBy, next] = [random.oneIn(4) ? ballot(random, count) : null, random.oneIn(4) ? key(random) : null];
    return { type: 'registers', ...about, refusedBy, admitted: random.oneIn(2), registers, next };
  }
  const items = <Item>(item: (about: { key: string; ballot: Ballot }) => Item): Item[] =>
    random.list(3, () => item({ key: key(random), ballot: ballot(random, count) }));
  switch (random.below(7)) {
    case 0:
      return { type: 'read', items: items((one) => one) };
    case 1:
      return { type: 'prepare', items: items((one) => one) };
    case 2:
      return { type: 'collect', items: items((one) => one) };
    case 3:
      return { type: 'accepted', items: items((one) => ({ ...one, undecided: random.oneIn(2) })) };
    case 4:
      return { type: 'refused', items: items((one) => ({ ...one, promised: ballot(random, count) })) };
    case 5:
      return {
        type: 'report',
        items: items((one) => ({ ...one, accepted: ballotOrNull(random, count), ...accepted(random, count) })),
      };
    default:
      return {
        type: 'accept',
        items: items((one) => ({ ...one, ...accepted(random, count), next: ballotOrNull(random, count) })),
      };
  }
}

/** Generates a valid `RegisterNode` journal record. */
export function registerRecord(random: Random): RegisterRecord {
  const count = (): number => random.count();
  const one = { key: key(random), ballot: ballot(random, count) };
  switch (random.below(6)) {
    case 0:
      return { type: 'admitted' };
    case 1:
      return { type: 'fence', ballot: one.ballot };
    case 2:
      return { type: 'reserved', ballot: one.ballot };
    case 3:
      return { type: 'promised', ...one };
    case 4:
      return { type: 'collected', key: one.key, accepted: ballotOrNull(random, count), floor: one.ballot };
    default:
      return {
        type: 'accepted',
        key: one.key,
        accepted: one.ballot,
        ...accepted(random, count),
        next: ballotOrNull(random, count),
      };
  }
}
