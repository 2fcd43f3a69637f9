import { describe } from 'vitest';
import { WAYS } from './ways.js';
import { promises } from './way-suite.js';

describe.each(['TCP', 'balancedFetch'])('a call over %s', (name) => promises(WAYS[name]!));
