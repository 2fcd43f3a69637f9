import type { Mutant } from '../../../mutants.js';

const suite = 'test/services/stream/kafka/engine.test.ts';
const bug = (name: string, file: string, find: string, replace: string): Mutant => ({
  ...{ name, suite, find, replace },
  file: `services/stream/kafka/${file}.ts`,
});

/** Bugs by which streams on Kafka skip records, reorder them, or let an old owner commit. */
export const kafkaStreamMutants: readonly Mutant[] = [
  ...[
    bug('a second aborted transaction is read', 'cluster', 'while (ahead.length', 'if (ahead.length'),
    bug('a read gets the records of another offset', 'fetcher', 'same[0]!.from !== read.from', 'false'),
  ].map((mutant) => ({ ...mutant, suite: 'test/services/stream/kafka/direct-reader.test.ts' })),
  bug('a reader takes the trim for compaction', 'reader', 'window.isInDoubt ||= followsGap;', ''),
  bug('a batch from before a seek skips records', 'reader', '(followsGap && window.maybeStale)', 'false'),
  bug('a late request overtakes the next', 'writer', 'this.#turns.run(stream.name,', 'new InTurn().run(stream.name,'),
  bug('a producer goes on after a failure', 'connection', 'if (this.#open === open) this.#retire();', ''),
  bug('an owner commits after a later one', 'holding', 'if (stored.token > this.#mark.token)', 'if (false)'),
  bug('a commit that was not sent counts', 'membership', 'if (!this.#confirmed.has(partition))', 'if (false)'),
  {
    ...bug(
      'a small append overtakes a large one',
      'writer',
      'sizes.set(partition, bytes);',
      'if (before === 0 || bytes <= MAX_APPEND_BYTES) sizes.set(partition, bytes);',
    ),
    suite: 'test/services/stream/kafka/writer.test.ts',
  },
];
