import { describe } from 'vitest';
import { PROTOCOLS } from './cluster.js';
import { slowLinkCases } from './flow-cases.js';

describe.each(PROTOCOLS)('%s on a slow link', (protocol) => slowLinkCases(protocol, 'leader'));
