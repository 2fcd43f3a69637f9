import { describe } from 'vitest';
import { storeCases } from '../../../../src/entries/testing.js';
import { runCases } from '../../../tools/testing/conformance/run-cases.js';
import { embeddedPlace, onMultiPaxos } from './place.js';

describe('the embedded store on Raft', () => {
  runCases(storeCases({ place: () => embeddedPlace(['a']), maxExpiryDelayMs: 1000 }));
});

describe('the embedded store on Multi-Paxos, with three members', () => {
  runCases(storeCases({ place: () => embeddedPlace(['a', 'b', 'c'], onMultiPaxos), maxExpiryDelayMs: 1000 }));
});
