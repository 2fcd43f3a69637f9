import { describe } from 'vitest';
import { runCases } from '../../../tools/testing/conformance/run-cases.js';
import { casesOnMembers } from './conformance.js';

describe('one member and its client', () => {
  runCases(casesOnMembers(['a'], (world) => [world.running.get('a')!, world.client()]));
});
