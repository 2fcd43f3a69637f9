import type { Suite } from '../harness.ts';
import { catchUpCases } from '../raft-growth/away.ts';
import { memoryCases } from '../raft-growth/memory.ts';
import { nodeCases } from '../raft-growth/nodes.ts';

/*
 * Measures how a cluster scales with node count and value size (64 clients and real processes, as in `raft-cluster`),
 * with the number of entries (default snapshot settings), and while a restarted follower catches up. The suite takes
 * about ten minutes; `ENTRIES=1000000` shortens it.
 */
const entries = Number(process.env['ENTRIES'] ?? 10_000_000);
if (!Number.isSafeInteger(entries) || entries < 10_000)
  throw new Error('ENTRIES must be a whole number of at least 10000');

/** The follower misses a tenth of the entries. */
const suite: Suite = () => [...nodeCases(), ...memoryCases(entries), ...catchUpCases(Math.ceil(entries / 10))];

export default suite;
