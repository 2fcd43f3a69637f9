import { builds, compare } from '../compare/contender.ts';
import type { Suite } from '../harness.ts';

/*
 * A store of three members holds 300,000 keys of 128 bytes, or `KEYS`, and gets 200 puts per second in an open loop.
 * A put case reports its median latency. Snapshots are taken on request, and a round ends with its snapshot.
 */

export const defaults = { seconds: 1, rounds: 6 };

const KEYS = process.env['KEYS'] ?? '300000';

const program = new URL('../raft-snapshot/subject.ts', import.meta.url);

const WORKLOADS = [
  'put before a snapshot',
  'put while all members take a snapshot',
  'put while the leader takes a snapshot',
  'snapshot of an idle member',
].map((load) => ({ load, perSecond: 200, unit: 'ms' as const }));

const suite: Suite = () => compare(`${KEYS} keys`, WORKLOADS, builds(program, KEYS));

export default suite;
