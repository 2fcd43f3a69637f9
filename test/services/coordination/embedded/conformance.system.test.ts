import { describe } from 'vitest';
import { isThorough } from '../../../support/budget.js';
import { runCases } from '../../../tools/testing/conformance/run-cases.js';
import { allStoreCases } from '../store-cases.js';
import { embeddedFixture, onMultiPaxos, onZab } from './store-fixture.js';

describe('the embedded store on Raft', () => {
  runCases(allStoreCases({ place: () => embeddedFixture(['a']), maxExpiryDelayMs: 1000 }));
});

describe.runIf(isThorough).each([
  ['Multi-Paxos', onMultiPaxos],
  ['Zab', onZab],
])('the embedded store on %s, with three members', (_, openMember) => {
  runCases(allStoreCases({ place: () => embeddedFixture(['a', 'b', 'c'], openMember), maxExpiryDelayMs: 1000 }));
});
