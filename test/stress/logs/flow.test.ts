import { describe } from 'vitest';
import { slowLinkCases } from './flow-cases.js';
import { NODES } from './subjects.js';

describe.each(NODES)('%s on a slow link', (_, subject) => slowLinkCases(subject));
