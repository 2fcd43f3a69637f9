import { describe } from 'vitest';
import { slowLinkCases } from './flow-cases.ts';
import { NODES } from './subjects.ts';

describe.each(NODES)('%s on a slow link', (_, subject) => slowLinkCases(subject));
