import { describe } from 'vitest';
import { TRANSPORTS } from './transports.ts';
import { testCallGuarantees } from './transport-suite.ts';

describe('a call over balancedFetch', () => testCallGuarantees(TRANSPORTS['balancedFetch']!));
