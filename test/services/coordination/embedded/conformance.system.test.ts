import { describe } from 'vitest';
import { isThorough } from '../../../support/budget.ts';
import { runCases } from '../../../tools/testing/conformance/run-cases.ts';
import { allStoreCases } from '../store-cases.ts';
import { embeddedFixture, onMultiPaxos, onZab } from './store-fixture.ts';

describe('the embedded store on Raft', () => {
  runCases(allStoreCases({ place: () => embeddedFixture(['a']) }));
});

describe.runIf(isThorough).each([
  ['Multi-Paxos', onMultiPaxos],
  ['Zab', onZab],
])('the embedded store on %s, with three members', (_, openMember) => {
  runCases(allStoreCases({ place: () => embeddedFixture(['a', 'b', 'c'], openMember) }));
});
