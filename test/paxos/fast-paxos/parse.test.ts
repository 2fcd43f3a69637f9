import { expect, it } from 'vitest';
import { parseFastPaxosMessage } from '../../../src/paxos/fast-paxos/machine.ts';
import { parsePaxosMessage } from '../../../src/paxos/single-decree/parse.ts';

const ballot = { round: 2, proposer: 'a' };
const promise = (acceptedIn: unknown) => ({
  type: 'promise',
  ballot,
  accepted: { ballot: acceptedIn, value: Uint8Array.of(7) },
});

it('only the Fast Paxos parser accepts a promise that reports a fast-round value', () => {
  const given = [promise(ballot), promise(null), promise('first')];
  expect(given.map(parseFastPaxosMessage)).toEqual([promise(ballot), promise(null), undefined]);
  expect(given.map(parsePaxosMessage)).toEqual([promise(ballot), undefined, undefined]);
});
