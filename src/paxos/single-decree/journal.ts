import type { Journal } from '../../core/journal.ts';
import { checkpoint } from '../../host/driver/checkpoint.ts';
import type { OptionGuard } from '../../host/driver/option-guard.ts';
import type { PaxosRecord } from './messages.ts';
import { encodeRecord } from './record-codec.ts';
import type { PaxosState } from './state.ts';

/**
 * Once the value is chosen, rewrites this node's state as a checkpoint of its journal group. Otherwise its few records
 * would keep a whole segment of a shared journal from being freed.
 *
 * The checkpoint has no data of its own, only the records in `carry`. `acquaintances` holds the identities of the other
 * members' journals, which are stored as `introduced` records.
 */
export async function compactDecision(
  journal: Journal,
  group: string,
  { identity, admitted, acquaintances, acceptor: { accepted, promised }, chosen }: PaxosState,
  guard: OptionGuard,
): Promise<void> {
  if (journal.claimFinalCheckpoint?.() !== true) return;
  const records = [guard.mark<PaxosRecord>({ type: 'identity', identity: identity!, admitted })];
  for (const [member, known] of Object.entries(acquaintances)) {
    records.push({ type: 'introduced', member, identity: known });
  }
  if (accepted !== null) records.push({ type: 'accepted', ...accepted });
  if (promised !== null) records.push({ type: 'promised', ballot: promised });
  records.push({ type: 'chosen', value: chosen! });
  const carry = records.map((record) => encodeRecord(group, record));
  await checkpoint(journal, group, noChunks(), { keepFrom: Infinity, carry });
}

async function* noChunks(): AsyncGenerator<Uint8Array> {}
