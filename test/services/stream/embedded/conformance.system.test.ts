import { describe } from 'vitest';
import { runCases } from '../../../tools/testing/conformance/run-cases.ts';
import { casesOnMembers } from './conformance.ts';

describe('the embedded stream engine, through two of three members', () => {
  runCases(casesOnMembers(['a', 'b', 'c'], (world) => [world.running.get('b')!, world.running.get('c')!]));
});
