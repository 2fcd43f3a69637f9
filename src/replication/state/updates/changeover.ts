import type { Clock } from '../../../base/core/clock.ts';
import { crc32 } from '../../../base/core/crc32.ts';
import { soon } from '../../../base/waiting/index.ts';
import { snapshotAtOnce } from '../../log/node-internals.ts';
import type { ReplicatedLog } from '../../log/replicated-log.ts';
import type { StateContents } from '../contents.ts';
import { encodeSnapshot } from '../snapshot.ts';
import type { UpdateChain } from './update.ts';

/**
 * The work that a member must do after a state's log has switched between its two formats: calls, which every member
 * runs, and updates, which are the changes that the primary computed.
 */
export interface FormatSwitch {
  /**
   * Whether to take a snapshot, so that a restart does not replay the entries before the switch. A newer release could
   * get other results from the logged calls, and an older release cannot read updates.
   */
  readonly needsSnapshot: boolean;
  /** The computation of the data's checksum, in steps of about a millisecond. */
  readonly work: Iterable<void>;
}

/**
 * Handles the switch to updates at `index`. Members may already have diverged by running calls, so each computes a
 * checksum of its data. `chain` is the position in the new log of updates, and its `version` is 0 for a state that was
 * never used.
 */
export function beginFormatSwitch({ store, chain }: StateContents, index: number, hasRunCalls: boolean): FormatSwitch {
  if (chain!.version === 0 && !hasRunCalls) return { needsSnapshot: false, work: [] };
  const collections = store.collections.sort((a, b) => (a.name < b.name ? -1 : 1));
  const blocks = encodeSnapshot({ time: 0, programs: {} }, collections);
  return { needsSnapshot: hasRunCalls, work: recordChecksum(chain!, index, blocks) };
}

/** Computes the checksum one block at a time, and stores it with the index of the switch in `chain.origin`. */
function* recordChecksum(chain: UpdateChain, index: number, blocks: Iterable<Uint8Array>): Generator<void> {
  let checksum = 0;
  for (const block of blocks) {
    checksum = crc32(block, checksum);
    yield;
  }
  chain.origin = `${index} ${checksum}`;
}

/**
 * Computes the data's checksum without blocking the event loop, and takes a snapshot if needed.
 *
 * @throws the errors of the log's `snapshot`
 */
export async function finishFormatSwitch(
  { needsSnapshot, work }: FormatSwitch,
  log: ReplicatedLog,
  clock: Clock,
): Promise<void> {
  const yieldToLoop = (): Promise<void> => new Promise((resolve) => soon(clock, resolve));
  await yieldToLoop(); // the entry counts as applied only after the state machine returns
  for (const _ of work) await yieldToLoop();
  if (!needsSnapshot) return;
  const { appliedIndex } = log.status();
  while ((await snapshotAtOnce(log)) < appliedIndex); // the call may join a snapshot that started earlier
}
