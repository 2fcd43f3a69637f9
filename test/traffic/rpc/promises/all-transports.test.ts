import { describe } from 'vitest';
import { TRANSPORTS } from './transports.js';
import { testCallGuarantees } from './transport-suite.js';

describe('a call over balancedFetch', () => testCallGuarantees(TRANSPORTS['balancedFetch']!));
