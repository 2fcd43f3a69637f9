// Journals in files and in memory, their errors, backups, and the command that looks after them.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { RaftNode, seedNewCluster } from 'quorate/raft';
import * as files from 'quorate/storage/file';
import { MemoryJournal, MemoryStore } from 'quorate/storage/memory';
import { MemoryNetwork } from 'quorate/transport/memory';
import { bytes, done, fails, folder, hasFields, text, Texts, until } from '../../../program-support/tools.js';

const { backupFileJournal, inspectFileJournal, JournalError, openFileJournal, openJournalBackup } = files;
const place = folder();
const owner = { cluster: 'shop', node: 'a' };
const record = (index, data, group = 'orders') => ({ group, index, data: bytes(data) });
const chunks = async function* (...parts) {
  for (const part of parts) yield bytes(part);
};
const contents = async (journal) => {
  const found = [];
  for await (const item of journal.replay()) {
    if (item.type === 'record') found.push(`${item.record.group} ${item.record.index} ${text(item.record.data)}`);
    else for await (const chunk of item.chunks) found.push(`${item.group} checkpoint ${text(chunk)}`);
  }
  return found;
};

/** The same calls do the same in both journals. */
async function use(journal) {
  await journal.append([record(1, 'one'), record(2, 'two'), record(0, 'a vote'), record(1, 'apart', 'other')]);
  await journal.append([record(2, 'instead'), record(3, 'three'), record(4, 'four')]);
  assert.deepEqual(
    (await journal.read('orders', 2, 3)).map(({ index, data }) => [index, text(data)]),
    [
      [2, 'instead'],
      [3, 'three'],
    ],
  );
  assert.equal((await journal.read('orders', 1, 4, { maxBytes: 1 })).length, 1, 'at least one');
  assert.equal(await journal.readCheckpoint('orders', 0, 10), null);
  await journal.checkpoint('orders', chunks('sta', 'te'), { keepFrom: 3, carry: [record(0, 'the last vote')] });
  const { sequence, offset, size, data } = await journal.readCheckpoint('orders', 2, 2);
  assert.deepEqual([sequence, offset, size, text(data)], [1, 2, 5, 'at']);
  await fails(() => journal.append([record(9, 'a gap')]), 'invalid-option', 'failed');
  let end;
  const slow = (async function* () {
    yield bytes('x');
    await new Promise((resolve) => (end = resolve));
  })();
  const first = journal.checkpoint('slow', slow, { keepFrom: Infinity, carry: [] });
  await until('the checkpoint has begun', () => end);
  await fails(
    () => journal.checkpoint('slow', chunks('y'), { keepFrom: Infinity, carry: [] }),
    'checkpoint-under-way',
    'failed',
  );
  end();
  await first;
  const held = await contents(journal);
  assert.deepEqual(held.filter((line) => line.startsWith('orders')).slice(-3), [
    'orders 0 the last vote',
    'orders 3 three',
    'orders 4 four',
  ]);
  assert.equal(
    held
      .filter((line) => line.startsWith('orders checkpoint'))
      .map((line) => line.slice(18))
      .join(''),
    'state',
  );
  assert.ok(held.includes('other 1 apart') && held.includes('slow checkpoint x'));
  return held;
}

const store = new MemoryStore();
const inMemory = await use(new MemoryJournal({ store }));
assert.deepEqual(await contents(new MemoryJournal({ store })), inMemory);

const directory = join(place, 'a');
const journal = await openFileJournal({
  directory,
  ...owner,
  segmentBytes: 65_536,
  maxQueuedBytes: 1_000_000,
  closeTimeoutMs: 5000,
});
await use(journal);
hasFields(journal.status(), { queuedBytes: 'number', segmentBytes: 'number', segments: 'number' });
assert.ok(
  (await fails(() => openFileJournal({ directory, ...owner }), 'journal-locked', 'failed')) instanceof JournalError,
);
await fails(() => journal.append([record(5, 'x'.repeat(1_000_001))]), 'invalid-option', 'failed');
const large = journal.append([record(0, 'x'.repeat(600_000), 'large')]);
await fails(() => journal.append([record(0, 'x'.repeat(600_000), 'large')]), 'overloaded', 'failed');
await large;
const held = await contents(journal);

// Backups are taken beside the open journal, and nothing opens on them by mistake.
const backup = join(place, 'backup');
const report = await backupFileJournal(directory, backup);
hasFields(report, {
  directory: 'string',
  cluster: 'string',
  node: 'string',
  takenAt: 'string',
  groups: 'array',
  bytes: 'number',
  unfinished: 'null',
});
assert.deepEqual(
  report.groups.find(({ group }) => group === 'orders'),
  {
    ...{ group: 'orders', firstIndex: 3, lastIndex: 4, checkpoint: { sequence: 1, bytes: 5 }, otherRecords: 1 },
  },
);
await fails(() => openFileJournal({ directory: backup, ...owner }), 'journal-backup', 'failed');
await using(openJournalBackup(backup), async (copy) => {
  assert.deepEqual([copy.cluster, copy.node, typeof copy.takenAt], ['shop', 'a', 'string']);
  assert.deepEqual(await contents(copy), held);
});
await journal.close();
await fails(() => journal.append([record(5, 'x')]), 'closed', 'failed');
await using(openFileJournal({ directory, ...owner }), async (again) => assert.deepEqual(await contents(again), held));
await fails(() => openFileJournal({ directory, cluster: 'shop', node: 'b' }), 'journal-mismatch', 'failed');

// Damage is found, and told with its place.
const damaged = join(place, 'damaged');
cpSync(directory, damaged, { recursive: true, filter: (path) => !path.includes('lock-') });
const segment = join(
  damaged,
  readdirSync(damaged).find((name) => name.startsWith('segment-')),
);
const content = readFileSync(segment);
content[60] ^= 1;
writeFileSync(segment, content);
const damage = await fails(() => inspectFileJournal(damaged), 'journal-corrupt', 'failed');
assert.ok(damage.path === segment && damage.offset > 0);
await fails(() => openFileJournal({ directory: damaged, ...owner }), 'journal-corrupt', 'failed');

// The command of the package, on a journal of Raft: check, backup, restore as a new cluster.
const network = new MemoryNetwork();
const member = await openFileJournal({ directory: join(place, 'raft'), ...owner });
const node = await RaftNode.open({
  transport: network.transport('a'),
  journal: member,
  stateMachine: new Texts(),
  members: { a: null },
  electionTimeoutMs: 100,
});
await new Promise((resolve) => node.once('leader', resolve));
await node.propose(bytes('kept'));
await node.close();
await member.close();
const description = createRequire(import.meta.url).resolve('quorate/package.json');
const command = join(dirname(description), JSON.parse(readFileSync(description, 'utf8')).bin.quorate);
const run = (...args) => {
  const { status, stdout } = spawnSync(process.execPath, [command, 'journal', ...args, '--json'], { encoding: 'utf8' });
  return { status, ...JSON.parse(stdout) };
};
const checked = run('check', join(place, 'raft'));
assert.deepEqual([checked.status, checked.ok, checked.cluster, checked.node], [0, true, 'shop', 'a']);
assert.equal(checked.groups[0].group, 'raft');
assert.equal(run('backup', join(place, 'raft'), join(place, 'copy')).status, 0);
const restored = run(
  'restore',
  join(place, 'copy'),
  join(place, 'new'),
  '--as-new-cluster',
  'shop2',
  '--member',
  'x',
  '--member',
  'y=127.0.0.1:4101',
);
assert.deepEqual([restored.status, restored.directories.length, restored.groups[0].group], [0, 2, 'raft']);
const broken = run('check', damaged);
assert.deepEqual(
  [broken.status, broken.ok, broken.code, typeof broken.offset],
  [1, false, 'journal-corrupt', 'number'],
);
assert.equal(run('check', join(place, 'nowhere')).status, 2);
assert.equal(run('nothing').status, 2);

// The same for programs: what was kept is there in the new cluster.
const target = new MemoryJournal();
await using(openJournalBackup(join(place, 'copy')), async (source) => {
  const groups = await seedNewCluster(source, target, { node: 'z', members: { z: null } });
  hasFields(groups[0], { group: 'string', lastIndex: 'number', term: 'number' });
});
const texts = new Texts();
const heir = await RaftNode.open({
  transport: network.transport('z'),
  journal: target,
  stateMachine: texts,
  electionTimeoutMs: 100,
});
await until('the new cluster has what was kept', () => texts.all.includes('kept'));
await heir.close();
done();

async function using(opening, work) {
  const opened = await opening;
  try {
    await work(opened);
  } finally {
    await opened[Symbol.asyncDispose]();
  }
}
