import { KNOWN_MS, MAX_RECORDS, recordBytes, type Append, type Appended } from '../engine.js';
import { onlyAfter, plainDraft, plainRecord, type Draft } from './format.js';
import type { Ack, Partition, State } from './partition.js';
import type { Signal } from './server.js';

interface Unsent {
  readonly id: string;
  readonly key: string | null;
  readonly draft: Draft;
}

/** The longest id that another message names, so that the room which that takes is known. */
const LINKED_ID = /^[!#-~]{1,40}$/;
const LINK_BYTES = 'Nats-Expected-Last-Msg-Id: \r\n'.length + 40;

/** The `recordBytes` of the smallest record. */
const LEAST_BYTES = 34;

/** Appends to a partition that is not versioned: one message for each record. */
export async function appendPlain(
  partition: Partition,
  appends: readonly Append[],
  signal: Signal,
): Promise<Appended[]> {
  const unsent = new Map<string, Unsent>();
  const plans = appends.map(({ records }) => {
    const all = records.map((record) => ({
      id: record.id,
      key: record.key,
      draft: plainDraft(partition.subject, record),
    }));
    for (const { draft } of all) {
      const refused = partition.oversize(draft, LINK_BYTES);
      if (refused !== undefined) return { refused };
    }
    return { records, firsts: all.filter((one) => !unsent.has(one.id) && unsent.set(one.id, one)) };
  });
  const acks = await publishInOrder(partition, [...unsent.values()], signal);
  return plans.map((plan) => {
    if (plan.refused !== undefined) return { refused: plan.refused };
    const added = plan.firsts.filter(({ id }) => acks.get(id)!.isNew).length;
    return { added, next: Math.max(...plan.records.map(({ id }) => acks.get(id)!.sequence)), version: null };
  });
}

/**
 * The server may lose or refuse one message and store the next. So two of one key are under way together only in a chain, where each is
 * stored only directly after the one before it. Another writer breaks the chain, and the rest is sent again.
 */
async function publishInOrder(
  partition: Partition,
  all: readonly Unsent[],
  signal: Signal,
): Promise<ReadonlyMap<string, NonNullable<Ack>>> {
  const acks = new Map<string, NonNullable<Ack>>();
  for (let unsent = all, most = MAX_RECORDS; unsent.length > 0; unsent = unsent.filter(({ id }) => !acks.has(id))) {
    const distinct = countDistinct(unsent);
    if (distinct < unsent.length && partition.replicas === undefined) await partition.info(signal);
    // Replicas check a chain each by itself, and newer ones remember the id of a message that they then refuse.
    const linked = distinct < unsent.length && partition.replicas === 1 ? Math.min(countLinkable(unsent), most) : 0;
    const drafts = unsent.slice(0, Math.max(distinct, linked)).map(({ draft }, at) => {
      const isLinked = linked > distinct && at > 0;
      return isLinked ? { ...draft, headers: [...draft.headers, onlyAfter(unsent[at - 1]!.draft)] } : draft;
    });
    const before = acks.size;
    for (const [at, ack] of (await partition.publish(signal, drafts)).entries())
      if (ack !== null) acks.set(unsent[at]!.id, ack);
    most = 2 * (acks.size - before) + 8;
  }
  return acks;
}

/** How many come before a key comes again. */
function countDistinct(unsent: readonly Unsent[]): number {
  const keys = new Set<string>();
  const at = unsent.findIndex(({ key }) => key !== null && keys.size === keys.add(key).size);
  return at < 0 ? unsent.length : at;
}

function countLinkable(unsent: readonly Unsent[]): number {
  return unsent.findIndex(({ draft }) => !LINKED_ID.test(onlyAfter(draft)[1])) + 1 || unsent.length;
}

/**
 * Drops what the server would not: its `max_bytes` counts its own overhead, which can be most of a message, and its `max_age` is not
 * shorter than its memory for ids.
 *
 * @returns whether it dropped some for their bytes, so that there may be more
 */
export async function sweepPlain(partition: Partition, now: number, signal: Signal): Promise<boolean> {
  const state = await partition.state(signal);
  const { maxAgeMs } = state;
  if (partition.stream.versioned) return false;
  const isShort = maxAgeMs !== null && maxAgeMs < KNOWN_MS;
  const byAge = isShort ? await partition.search(signal, state, ({ time }) => time >= now - maxAgeMs) : 0;
  const byBytes = await firstToKeep(partition, state, signal);
  await partition.purge(signal, state, Math.max(byAge, byBytes));
  return byBytes > state.first;
}

async function firstToKeep(partition: Partition, state: State, signal: Signal): Promise<number> {
  const { first, last, messages, bytes, maxBytes } = state;
  const atLeast = Math.max(bytes - messages * LINK_BYTES, messages * LEAST_BYTES);
  let excess = atLeast - (maxBytes ?? Infinity) / partition.stream.partitions;
  if (excess < LEAST_BYTES) return first;
  const count = Math.min(MAX_RECORDS, messages, Math.ceil((excess * messages) / atLeast));
  const oldest = await partition.scan(signal, { from: first, count }, bytes / messages);
  const dropped = oldest.filter((one) => one.sequence <= last && (excess -= recordBytes(plainRecord(one))) >= 0);
  return dropped.length === 0 ? first : dropped.at(-1)!.sequence + 1;
}
