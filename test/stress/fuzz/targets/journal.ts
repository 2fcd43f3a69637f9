import { CHECKPOINT, METADATA, replayJournal, SEGMENT, writeJournal, type WrittenJournal } from '../journal-files.ts';
import { MemoryFiles } from '../memory-files.ts';
import { concatenate, damage, mutate } from '../mutate.ts';
import type { Random } from '../random.ts';
import { assertRefusal, ensure, ensureSame, type Target } from '../target.ts';

const CODES = ['journal-corrupt', 'journal-mismatch', 'journal-missing-file'];
const NAMES = [METADATA, SEGMENT, CHECKPOINT];

const JOURNALS: readonly WrittenJournal[] = await Promise.all(
  [[1], [3, 1, 2], [1, 1, 1, 1, 4]].map((sizes, salt) => writeJournal(salt, sizes, false)),
);
const WITH_CHECKPOINT = await writeJournal(JOURNALS.length, [2, 1], true);

/**
 * Fuzzes a journal segment, mostly by overwriting bytes. An input is an index into `JOURNALS`, followed by the
 * segment's bytes.
 */
export const journalSegment: Target = {
  name: 'journal-segment',
  valid: (random) => withSegment(random, (segment) => segment),
  generate: (random) => withSegment(random, (segment) => damage(random, segment)),
  async check(input) {
    const journal = JOURNALS[(input[0] ?? 0) % JOURNALS.length]!;
    const segment = input.slice(1);
    const layer = new MemoryFiles(new Map([...journal.files, [SEGMENT, segment]]));
    const replayed = await replay(layer);
    if (replayed === null) {
      ensureSame('a segment that is refused', segment, layer.files.get(SEGMENT));
      return 'rejected';
    }
    ensureSame('a prefix of what was appended', journal.appends.flat().slice(0, replayed.length), replayed);
    const least = intactRecords(journal, segment);
    ensure(replayed.length >= least, `${replayed.length} records are left, and ${least} must be`);
    ensureSame('opened again', replayed, await replay(layer));
    return 'accepted';
  },
};

/** Fuzzes one file of a checkpointed journal by changing, moving and truncating bytes. */
export const journalFiles: Target = {
  name: 'journal-files',
  valid: (random) => withFile(random, (bytes) => bytes),
  generate: (random) =>
    withFile(random, (bytes) => (random.oneIn(2) ? damage(random, bytes) : mutate(random, bytes, bytes))),
  async check(input) {
    const name = NAMES[(input[0] ?? 0) % NAMES.length]!;
    const replayed = await replay(new MemoryFiles(new Map([...WITH_CHECKPOINT.files, [name, input.slice(1)]])));
    if (replayed === null) return 'rejected';
    const all = [...WITH_CHECKPOINT.checkpoint, ...WITH_CHECKPOINT.appends.flat()];
    // The end of a segment may have been torn; nothing else may be missing.
    ensureSame(`with this ${name}`, name === SEGMENT ? all.slice(0, replayed.length) : all, replayed);
    return 'accepted';
  },
};

function withSegment(random: Random, change: (segment: Uint8Array) => Uint8Array): Uint8Array {
  const number = random.below(JOURNALS.length);
  return concatenate([Uint8Array.of(number), change(JOURNALS[number]!.files.get(SEGMENT)!)]);
}

function withFile(random: Random, change: (bytes: Uint8Array) => Uint8Array): Uint8Array {
  const file = random.below(NAMES.length);
  return concatenate([Uint8Array.of(file), change(WITH_CHECKPOINT.files.get(NAMES[file]!)!)]);
}

/** Returns `null` if the journal cannot be opened or read to its end. */
async function replay(layer: MemoryFiles): Promise<string[] | null> {
  try {
    return await replayJournal(layer);
  } catch (error) {
    assertRefusal(error, CODES);
    return null;
  }
}

/**
 * The minimum number of records that must survive if a damaged segment opens. If an append after the damage is intact,
 * the damaged appends had been durable, so all records must survive; otherwise only the records before the damage. A
 * segment whose length changed looks like a torn write.
 */
function intactRecords({ files, appends, ends }: WrittenJournal, segment: Uint8Array): number {
  const original = files.get(SEGMENT)!;
  if (original.length !== segment.length) return 0;
  const first = original.findIndex((byte, at) => byte !== segment[at]);
  const last = original.findLastIndex((byte, at) => byte !== segment[at]);
  const all = appends.flat().length;
  if (first < 0 || last < ends.at(-2)!) return all;
  return appends.slice(0, ends.filter((end) => end <= first).length).flat().length;
}
