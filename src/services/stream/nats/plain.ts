/** Appends to, and enforces the retention of, unversioned ("plain") streams on NATS. */
import { DEDUPE_WINDOW_MS, MAX_RECORDS, recordBytes, type Append, type Appended } from '../engine.ts';
import { expectedLastIdHeader, plainDraft, plainRecord, type MessageDraft } from './format.ts';
import type { Ack, Partition, NatsPartitionState } from './partition.ts';
import type { Signal } from './server.ts';

interface PendingMessage {
  readonly id: string;
  readonly key: string | null;
  readonly draft: MessageDraft;
}

/**
 * Matches the ids that may be used in the `Nats-Expected-Last-Msg-Id` header, which chains a message to its
 * predecessor. The length limit bounds that header's size.
 */
const CHAINABLE_ID = /^[!#-~]{1,40}$/;
const CHAIN_HEADER_BYTES = 'Nats-Expected-Last-Msg-Id: \r\n'.length + 40;

/** The `recordBytes` of the smallest record. */
const MIN_RECORD_BYTES = 34;

/** Appends to a partition that is not versioned: one message for each record. */
export async function appendPlain(
  partition: Partition,
  appends: readonly Append[],
  signal: Signal,
): Promise<Appended[]> {
  const unsent = new Map<string, PendingMessage>();
  const plans = appends.map(({ records }) => {
    const all = records.map((record) => ({
      id: record.id,
      key: record.key,
      draft: plainDraft(partition.subject, record),
    }));
    for (const { draft } of all) {
      const refused = partition.sizeError(draft, CHAIN_HEADER_BYTES);
      if (refused !== undefined) return { refused };
    }
    return {
      records,
      newMessages: all.filter((message) => !unsent.has(message.id) && unsent.set(message.id, message)),
    };
  });
  const acks = await publishInOrder(partition, [...unsent.values()], signal);
  return plans.map((plan) => {
    if (plan.refused !== undefined) return { refused: plan.refused };
    const added = plan.newMessages.filter(({ id }) => acks.get(id)!.isNew).length;
    return { added, next: Math.max(...plan.records.map(({ id }) => acks.get(id)!.sequence)), version: null };
  });
}

/**
 * Publishes messages in order per key. The server may lose or refuse one message and still store the next. So messages
 * with the same key are in flight together only as a chain, where each is stored only directly after its predecessor.
 * If another writer breaks the chain, the rest is resent.
 */
async function publishInOrder(
  partition: Partition,
  all: readonly PendingMessage[],
  signal: Signal,
): Promise<ReadonlyMap<string, NonNullable<Ack>>> {
  const acks = new Map<string, NonNullable<Ack>>();
  for (let unsent = all, maxChain = MAX_RECORDS; unsent.length > 0; unsent = unsent.filter(({ id }) => !acks.has(id))) {
    const distinctKeyCount = countDistinct(unsent);
    if (distinctKeyCount < unsent.length && partition.replicas === undefined) await partition.info(signal);
    // Chains are unsafe on a replicated stream. Each replica checks the chain independently, and newer servers remember
    // the id of a refused message, so its resend would count as a duplicate.
    const chainLength =
      distinctKeyCount < unsent.length && partition.replicas === 1 ? Math.min(countChainable(unsent), maxChain) : 0;
    const drafts = unsent.slice(0, Math.max(distinctKeyCount, chainLength)).map(({ draft }, index) => {
      const isLinked = chainLength > distinctKeyCount && index > 0;
      return isLinked
        ? { ...draft, headers: [...draft.headers, expectedLastIdHeader(unsent[index - 1]!.draft)] }
        : draft;
    });
    const before = acks.size;
    for (const [index, ack] of (await partition.publish(signal, drafts)).entries())
      if (ack !== null) acks.set(unsent[index]!.id, ack);
    // Size the next chain by this round's progress, so that little is resent when writers compete.
    maxChain = 2 * (acks.size - before) + 8;
  }
  return acks;
}

/** The length of the longest prefix in which no key repeats. */
function countDistinct(unsent: readonly PendingMessage[]): number {
  const keys = new Set<string>();
  const index = unsent.findIndex(({ key }) => key !== null && keys.size === keys.add(key).size);
  return index < 0 ? unsent.length : index;
}

function countChainable(unsent: readonly PendingMessage[]): number {
  return unsent.findIndex(({ draft }) => !CHAINABLE_ID.test(expectedLastIdHeader(draft)[1])) + 1 || unsent.length;
}

/**
 * Enforces the retention limits that cannot be left to NATS. JetStream's `max_bytes` counts storage overhead, which can
 * be larger than the record, and its `max_age` cannot be shorter than the deduplication window.
 *
 * @returns whether records were dropped for size, in which case more may need dropping
 */
export async function sweepPlain(partition: Partition, now: number, signal: Signal): Promise<boolean> {
  const state = await partition.state(signal);
  const { maxAgeMs } = state;
  if (partition.stream.versioned) return false;
  const isAgeLimitShort = maxAgeMs !== null && maxAgeMs < DEDUPE_WINDOW_MS;
  const firstKeptByAge = isAgeLimitShort
    ? await partition.search(signal, state, ({ time }) => time >= now - maxAgeMs)
    : 0;
  const firstKeptByBytes = await firstToKeep(partition, state, signal);
  await partition.purge(signal, state, Math.max(firstKeptByAge, firstKeptByBytes));
  return firstKeptByBytes > state.first;
}

/**
 * Returns the sequence number of the oldest message to keep under the size limit. One call drops at most a page of
 * messages.
 */
async function firstToKeep(partition: Partition, state: NatsPartitionState, signal: Signal): Promise<number> {
  const { first, last, messages, bytes, maxBytes } = state;
  const minBytes = Math.max(bytes - messages * CHAIN_HEADER_BYTES, messages * MIN_RECORD_BYTES);
  let bytesToDrop = minBytes - (maxBytes ?? Infinity) / partition.stream.partitions;
  if (bytesToDrop < MIN_RECORD_BYTES) return first;
  const count = Math.min(MAX_RECORDS, messages, Math.ceil((bytesToDrop * messages) / minBytes));
  const oldest = await partition.scan(signal, { from: first, count }, bytes / messages);
  const dropped = oldest.filter(
    (message) => message.sequence <= last && (bytesToDrop -= recordBytes(plainRecord(message))) >= 0,
  );
  return dropped.length === 0 ? first : dropped.at(-1)!.sequence + 1;
}
