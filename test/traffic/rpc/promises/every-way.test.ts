import { describe } from 'vitest';
import { WAYS } from './ways.js';
import { promises } from './way-suite.js';

describe('a call over balancedFetch', () => promises(WAYS['balancedFetch']!));
