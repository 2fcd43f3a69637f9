import type { Mutant } from '../../mutants.js';

const [log, groups, simulation, releases, failover] = ['log', 'groups', 'simulation', 'releases', 'failover'].map(
  (name) => `test/services/stream/${name}.test.ts`,
) as [string, string, string, string, string];

const bytes = 'test/services/stream/bytes.test.ts';

const recovery = 'test/services/stream/recovery.test.ts';

const bug = (name: string, suite: string, file: string, find: string, replace: string): Mutant => ({
  ...{ name, suite, find, replace },
  file: `services/stream/${file}.ts`,
});

/** Bugs of logs and consumer groups, above any engine. */
export const streamMutants: readonly Mutant[] = [
  bug('a status believes the copy', recovery, 'groups/group', 'dead, ...applied }', 'dead, ...stored }'),
  bug('a lost replay is silent', recovery, 'groups/consumer', 'this.#warnOfRestore(lostReplay(stream, group));', ''),
  bug(
    'a trimmed record of the very time is not missed',
    'test/services/stream/missing.test.ts',
    'log',
    'time < from.getTime()',
    'time <= from.getTime()',
  ),
  bug(
    'a limit of another process is ignored',
    'test/services/stream/missing.test.ts',
    'sweeper',
    'this.#info = stored;',
    'return;',
  ),
  bug(
    'a page from another offset is taken',
    'test/services/stream/read-ahead.test.ts',
    'read-ahead',
    'queue?.[0]?.from !== from',
    'queue?.[0] === undefined',
  ),
  bug('the position of another stream is taken', log, 'position', 'id === stream.id && ', ''),
  bug('the four bytes null become a tombstone', bytes, 'bytes', "text === NO_VALUE || text === ''", "text === ''"),
  bug('text that looks like base64 is decoded', bytes, 'bytes', ' || text.startsWith(PREFIX) ?', ' ?'),
  bug('a binary key is partitioned by its text', bytes, 'kafka/record', 'bytesOf(exact)', 'bytesOf(key)'),
  bug('a changed layout is taken', log, 'log', 'wanted === undefined || wanted === info[option]', 'true'),
  bug(
    'a wake during a read is lost',
    log,
    'cursor',
    'this.offsets.set(partition, page.next);',
    'this.offsets.set(partition, page.next); this.#due.delete(partition);',
  ),
  bug(
    'a program that is refused sets its limits',
    releases,
    'log',
    'engine.open(layout, ',
    'engine.open({ ...layout, ...limits }, ',
  ),
  bug('a group that regains its database repeats records', releases, 'groups/resume', '!told.isCopy', 'false'),
  bug('the copy of a position is believed', releases, 'groups/resume', '!told.isCopy', 'true'),
  bug('a write passes a restored position', recovery, 'groups/position-table', 'place = $5', 'place <= $5'),
  bug('a restore repeats a seek', recovery, 'groups/resume', 'seek.id === note.seek || ', ''),
  bug('a record that survives stays a suspect', recovery, 'groups/crashes', 'at !== offset', 'true'),
  bug(
    'a reader goes on after a record that was replaced',
    failover,
    'trail',
    'fingerprintOf(found).print === seen.print',
    'true',
  ),
  bug('a position forgets the other partitions', log, 'read', 'offsets.set(page.partition, page.next);', ''),
  bug(
    'a batch that was written in part has failed',
    log,
    'appender',
    "answers.every((other) => 'refused' in other)",
    'true',
  ),
  bug(
    'all that was read is committed',
    simulation,
    'groups/by-key',
    'this.#oldest?.record.offset ?? this.#readUntil',
    'this.#readUntil',
  ),
  bug('what was left open counts as finished', groups, 'groups/by-key', ' && !open.includes(record.offset)', ''),
  bug('open records that were not read are forgotten', groups, 'groups/by-key', 'at >= this.#readUntil', 'false'),
  bug('what had passed is skipped after a loss', groups, 'groups/partition-run', '?.id === id', ' !== undefined'),
  bug(
    'a seek skips what had passed',
    groups,
    'groups/store-groups',
    '(this.seek?.id ?? null) === progress?.seek',
    'progress !== undefined',
  ),
  bug(
    'the records of a key run at once',
    simulation,
    'groups/by-key',
    'if (before !== undefined) return',
    'if (false) return',
  ),
  bug(
    'a move leaves gaps for the next owner to repeat',
    groups,
    'groups/by-key',
    'record.offset > this.#highestBegun',
    'true',
  ),
  bug('a former owner commits', groups, 'groups/store-groups', 'BigInt(progress?.token ?? 0) > shard.token', 'false'),
  bug(
    'a seek is ignored by a group with a position',
    groups,
    'groups/store-groups',
    'seek.id !== progress?.seek',
    'progress === undefined',
  ),
  bug(
    'the id of a dead letter lacks the partition',
    'test/services/stream/partitions.system.test.ts',
    'groups/partition-run',
    '${partition}.${record.offset}',
    '${record.offset}',
  ),
  bug('a trim is skipped by default', groups, 'groups/partition-run', '!skipsTrimmed || ', ''),
  bug(
    'a replay handles the letters that it makes',
    groups,
    'groups/consumer',
    'skipsTrimmed: true, until }',
    'skipsTrimmed: true, until: until + 9 }',
  ),
  bug(
    'a transaction does not move the position',
    simulation,
    'groups/in-transactions',
    'query, offsetAfter(done), null',
    'query, offsetAfter(0), null',
  ),
  bug(
    'a transaction that ends early skips the rest of its batch',
    'test/services/stream/in-transactions.test.ts',
    'groups/in-transactions',
    'query, offsetAfter(done), null',
    'query, offsetAfter(batch.length), null',
  ),
  bug(
    'a claim drops the fingerprint',
    'test/services/stream/restored-engine.test.ts',
    'groups/position-table',
    'SET owner = ${owner}',
    'SET owner = $2',
  ),
  bug(
    'a fingerprint outlasts a seek',
    'test/services/stream/restored-engine.test.ts',
    'groups/handover',
    'note.last?.seek === assignment.seek?.id',
    'true',
  ),
];
