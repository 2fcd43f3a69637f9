import type { Clock } from '../../../base/core/clock.js';
import { crc32 } from '../../../base/core/crc32.js';
import { soon } from '../../../base/waiting/index.js';
import type { ReplicatedLog } from '../../log/replicated-log.js';
import type { Contents } from '../contents.js';
import { encodeSnapshot } from '../snapshot.js';
import type { Chain } from './update.js';

/** What is left for a member to do when its log has changed from calls to updates, or back. */
export interface Changeover {
  /** Whether a restart must not meet the entries before it: a later release would run the calls again, and an older one reads no updates. */
  readonly needsSnapshot: boolean;
  /** Steps of a millisecond or so. */
  readonly work: Iterable<void>;
}

/** The log holds updates from an index on. Members that ran its calls may differ already, so each works out a checksum of its data there. */
export function beginChangeover({ store, chain }: Contents, index: number, hasRunCalls: boolean): Changeover {
  if (chain!.version === 0 && !hasRunCalls) return { needsSnapshot: false, work: [] };
  const collections = store.collections.sort((a, b) => (a.name < b.name ? -1 : 1));
  const blocks = encodeSnapshot({ time: 0, programs: {} }, collections);
  return { needsSnapshot: hasRunCalls, work: noteOrigin(chain!, index, blocks) };
}

function* noteOrigin(chain: Chain, index: number, blocks: Iterable<Uint8Array>): Generator<void> {
  let checksum = 0;
  for (const block of blocks) {
    checksum = crc32(block, checksum);
    yield;
  }
  chain.origin = `${index} ${checksum}`;
}

/** @throws what the snapshot of the log throws */
export async function finishChangeover(
  { needsSnapshot, work }: Changeover,
  log: ReplicatedLog,
  clock: Clock,
): Promise<void> {
  const rest = (): Promise<void> => new Promise((resolve) => soon(clock, resolve));
  await rest(); // the log counts the entry as applied when the state machine has returned
  for (const _ of work) await rest();
  if (!needsSnapshot) return;
  const { appliedIndex } = log.status();
  while ((await log.snapshot()) < appliedIndex); // it may join one that was begun before
}
