import { describe, expect, it } from 'vitest';
import type { CheckpointOptions, Journal, JournalRecord, ReplayItem } from '../../../../src/entries/core.ts';
import { MemoryJournal, MemoryStore } from '../../../../src/entries/storage/memory.ts';
import { journalCases, type JournalPlace } from '../../../../src/entries/testing.ts';

const ALL = { persistent: true, exclusive: true, crashes: true };

/** Returns replacements for some methods of a memory journal. */
type Wrap = (journal: Journal, store: MemoryStore) => Partial<Journal>;

function withOverrides(journal: Journal, members: Partial<Journal>): Journal {
  return new Proxy(journal, {
    get(_, name) {
      const value: unknown = Reflect.get(Object.hasOwn(members, name) ? members : journal, name);
      return typeof value === 'function' ? (value as () => unknown).bind(journal) : value;
    },
  });
}

function faultyFixture(wrap: Wrap): JournalPlace {
  const store = new MemoryStore();
  return { open: () => ((journal) => withOverrides(journal, wrap(journal, store)))(new MemoryJournal({ store })) };
}

/** Wraps `checkpoint` to alter its options. */
function withCheckpointOptions(change: (options: CheckpointOptions) => CheckpointOptions): Wrap {
  return (journal) => ({
    checkpoint: (group, chunks, options) => journal.checkpoint(group, chunks, change(options)),
  });
}

async function collect(chunks: AsyncIterable<Uint8Array>): Promise<Uint8Array[]> {
  const all: Uint8Array[] = [];
  for await (const chunk of chunks) all.push(chunk);
  return all;
}

async function* stream<T>(items: readonly T[]): AsyncIterable<T> {
  yield* items;
}

const faults: readonly { readonly name: string; readonly found: string; readonly wrap: Wrap }[] = [
  {
    name: 'loses data when reopened',
    found: 'finds everything again after each of many openings',
    wrap(_, store) {
      store.groups.clear();
      return {};
    },
  },
  {
    name: 'loses records that are not log entries',
    found: 'replays records of several groups in the order of their appends',
    wrap: (journal) => ({ append: (records) => journal.append(records.filter(({ index }) => index > 0)) }),
  },
  {
    name: 'acknowledges an append before storing it',
    found: 'has what was appended once the append has resolved',
    wrap(journal) {
      let done = Promise.resolve();
      return { append: async (records) => void (done = done.then(() => journal.append(records))) };
    },
  },
  {
    name: 'reorders appends',
    found: 'carries out concurrent appends in the order of the calls',
    wrap: (journal) => ({
      async append(records) {
        for (let turns = (records[0]?.index ?? 0) % 3; turns > 0; turns--) await Promise.resolve();
        await journal.append(records);
      },
    }),
  },
  {
    name: 'stores bytes outside the bounds of a view',
    found: 'takes views of larger memory for what they show',
    wrap: (journal) => ({
      append: (records) => journal.append(records.map((one) => ({ ...one, data: new Uint8Array(one.data.buffer) }))),
    }),
  },
  {
    name: 'accepts gaps',
    found: 'refuses a gap, and then takes nothing of the call',
    wrap: (journal) => ({ append: (records) => journal.append(records).catch(() => {}) }),
  },
  {
    name: 'stores part of a rejected append',
    found: 'refuses a gap, and then takes nothing of the call',
    wrap: (journal) => ({
      async append(records) {
        for (const record of records) await journal.append([record]);
      },
    }),
  },
  {
    name: 'keeps later entries when an entry is replaced',
    found: 'replaces an entry and discards all behind it',
    wrap(journal) {
      const all: JournalRecord[] = [];
      return {
        async append(records) {
          await journal.append(records);
          all.push(...records);
        },
        replay: () => stream(all.map((record): ReplayItem => ({ type: 'record', record }))),
      };
    },
  },
  {
    name: 'counts bytes wrongly',
    found: 'reads as many as fit into maxBytes, but one at least',
    wrap: (journal) => ({
      read: (group, from, to, options) =>
        journal.read(group, from, to, { ...options, maxBytes: (options?.maxBytes ?? 1 << 20) + 1 }),
    }),
  },
  {
    name: 'ignores abort signals',
    found: 'stops when its signal aborts',
    wrap: (journal) => ({ read: (group, from, to) => journal.read(group, from, to) }),
  },
  {
    name: 'replays only the entries of one group',
    found: 'replays one group as it does among all',
    wrap: (journal) => ({
      async *replay(options) {
        for await (const item of journal.replay(options)) {
          if (options?.group === undefined || item.type === 'checkpoint' || item.record.index > 0) yield item;
        }
      },
    }),
  },
  {
    name: 'drops the carried records of a checkpoint',
    found: 'puts a checkpoint and what it carries in the place of what is below keepFrom',
    wrap: withCheckpointOptions((options) => ({ ...options, carry: [] })),
  },
  {
    name: 'reorders carried records',
    found: 'replays the checkpoint of each group, then what it carried, before the records of the group',
    wrap: withCheckpointOptions(({ keepFrom, carry }) => ({ keepFrom, carry: [...carry].reverse() })),
  },
  {
    name: 'treats keepFrom as the last entry to discard',
    found: 'puts a checkpoint and what it carries in the place of what is below keepFrom',
    wrap: withCheckpointOptions(({ keepFrom, carry }) => ({ keepFrom: keepFrom + 1, carry })),
  },
  {
    name: 'treats keepFrom Infinity as the next index',
    found: 'takes any next entry after keepFrom Infinity',
    wrap: withCheckpointOptions(({ keepFrom, carry }) => ({ keepFrom: Math.min(keepFrom, 3), carry })),
  },
  {
    name: 'replaces the state before the chunks have ended',
    found: 'changes nothing when the chunks of a checkpoint throw',
    wrap: (journal) => ({
      async checkpoint(group, chunks, options) {
        await journal.checkpoint(group, stream([new Uint8Array(1)]), options);
        const all = await collect(chunks);
        await journal.checkpoint(group, stream(all), options);
      },
    }),
  },
  {
    name: 'drops records appended during a checkpoint',
    found: 'keeps what is appended while a checkpoint is written',
    wrap: (journal) => ({
      async checkpoint(group, chunks, options) {
        const all = await collect(chunks);
        await journal.checkpoint(group, stream(all), options);
      },
    }),
  },
  {
    name: 'lets two checkpoints of a group overlap',
    found: 'has one checkpoint of a group at a time, whatever other groups do',
    wrap(journal) {
      let last = Promise.resolve();
      return {
        checkpoint: (...args) =>
          (last = Promise.race([last, Promise.resolve()]).then(() => journal.checkpoint(...args).catch(() => {}))),
      };
    },
  },
  {
    name: 'gives each checkpoint the same sequence',
    found: 'reads a checkpoint in pieces with a growing sequence',
    wrap: (journal) => ({
      readCheckpoint: (...args) => journal.readCheckpoint(...args).then((piece) => piece && { ...piece, sequence: 1 }),
    }),
  },
  {
    name: 'returns an empty checkpoint when none exists',
    found: 'is empty at first',
    wrap: (journal) => ({
      readCheckpoint: async (...args) =>
        (await journal.readCheckpoint(...args)) ?? { sequence: 0, offset: 0, size: 0, data: new Uint8Array(0) },
    }),
  },
  {
    name: 'does not wait for appends when it closes',
    found: 'waits for the appends under way when it closes',
    wrap: (journal) => ({
      async append(records) {
        await Promise.resolve();
        await journal.append(records);
      },
    }),
  },
  {
    name: 'answers when it is closed',
    found: 'closes more than once, and refuses everything afterwards',
    wrap: (journal) => ({ append: (records) => journal.append(records).catch(() => {}) }),
  },
  {
    name: 'can be opened twice',
    found: 'rejects a second opening while it is open',
    wrap: () => ({}),
  },
];

async function failureMessage(found: string, createFixture: () => JournalPlace): Promise<string> {
  const { run } = journalCases({ place: createFixture }, ALL).find(({ name }) => name === found)!;
  return run().then(
    () => 'nothing',
    (error: Error) => error.message,
  );
}

describe('journal conformance suite', () => {
  it.each(faults)('detects a journal that $name', async ({ found, wrap }) => {
    expect(await failureMessage(found, () => faultyFixture(wrap))).toMatch(/expected|index is|closed/);
  });

  it('detects a journal that loses acknowledged records or tears a checkpoint on power loss', async () => {
    let kept = 0;
    /** Keeps everything in memory. Only the first `kept` records survive a power loss. */
    const forgetful = (): JournalPlace => {
      let store = new MemoryStore();
      return {
        open: () => new MemoryJournal({ store }),
        async crash() {
          const before = store;
          store = new MemoryStore();
          const records = before.records.filter(({ index }) => index > 0).slice(0, kept);
          await new MemoryJournal({ store }).append(records).catch(() => {});
        },
      };
    };
    const lost = 'keeps all that it acknowledged when the power goes';
    const prefix = 'keeps a prefix of what was under way when the power went';
    const torn = 'has the old state or the new one, whole, when the power goes during a checkpoint';
    expect(await failureMessage(lost, forgetful)).toMatch('what has survived');
    expect(await failureMessage(prefix, forgetful)).toMatch('all that was acknowledged to survive');
    kept = 29;
    expect(await failureMessage(torn, forgetful)).toMatch('expected the old state or the new one');
  });

  it('omits the cases for capabilities that the journal does not declare', async () => {
    const setup = { place: () => ({ open: () => new MemoryJournal() }) };
    const least = journalCases(setup, { persistent: false, exclusive: false, crashes: false });
    const most = journalCases(setup, ALL);
    expect(new Set(most.map(({ name }) => name)).size).toBe(most.length);
    expect(most.length - least.length).toBe(8);
    expect(least.length).toBeGreaterThan(49);
    for (const { run } of least) await run();
  });
});
