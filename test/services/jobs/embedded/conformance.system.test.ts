import { describe } from 'vitest';
import { runCases } from '../../../tools/testing/conformance/run-cases.js';
import { casesInMemory, isLarge } from './conformance-fixtures.js';

describe('memoryJobs at large sizes', () => runCases(casesInMemory().filter(isLarge)));
