import { describe } from 'vitest';
import { runCases } from '../../../tools/testing/conformance/run-cases.ts';
import { casesOnMembers } from './conformance.ts';

describe('the embedded stream engine, through a single member and a client', () => {
  runCases(casesOnMembers(['a'], (world) => [world.running.get('a')!, world.client()]));
});
