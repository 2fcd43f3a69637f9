import { describe } from 'vitest';
import { runCases } from '../../../tools/testing/conformance/run-cases.ts';
import { casesInMemory, isLarge } from './conformance-fixtures.ts';

describe('memoryJobs at large sizes', () => runCases(casesInMemory().filter(isLarge)));
