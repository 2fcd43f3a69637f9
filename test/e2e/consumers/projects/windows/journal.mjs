// A child appends and compacts. Its parent tries to open the journal too, backs it up, kills the child and recovers.
import assert from 'node:assert/strict';
import { closeSync, openSync, readdirSync } from 'node:fs';
import { backupFileJournal, openFileJournal, openJournalBackup } from 'quorate/storage/file';
import { start } from './child.mjs';

const open = () => openFileJournal({ directory: 'journal', cluster: 'c', node: 'a', segmentBytes: 8192 });
const compact = (journal, index) => journal.checkpoint('g', [new Uint8Array(100)], { keepFrom: index - 2, carry: [] });

async function lastIndexOf(journal) {
  let last = 0;
  for await (const { type, record } of journal.replay()) {
    if (type !== 'record') continue;
    assert.ok((last === 0 || record.index === last + 1) && record.data[999] === record.index % 256);
    last = record.index;
  }
  return last;
}

if (process.argv[2] === 'write') {
  const journal = await open();
  for (let index = (await lastIndexOf(journal)) + 1; ; index++) {
    await journal.append([{ group: 'g', index, data: new Uint8Array(1000).fill(index) }]);
    console.log(index);
    if (index % 25 === 0) await compact(journal, index);
  }
}

for (const [round, heldFile] of [null, 'journal.json', 'segment-0000000000000000', null].entries()) {
  const writer = start('journal.mjs', 'write');
  await writer.prints(30);
  await assert.rejects(open(), { code: 'journal-locked' });
  const held = heldFile && openSync(`journal/${heldFile}`); // like a backup that outlasts several checkpoints
  const beforeBackup = Number(writer.lines.at(-1));
  await backupFileJournal('journal', `backup-${round}`);
  await writer.prints(80 + round);
  await writer.kill();
  if (held !== null) closeSync(held);

  const [backup, journal] = [await openJournalBackup(`backup-${round}`), await open()];
  assert.ok((await lastIndexOf(backup)) >= beforeBackup);
  const last = await lastIndexOf(journal);
  assert.ok(last >= Number(writer.lines.at(-1)));
  await compact(journal, last);
  await Promise.all([backup.close(), journal.close()]);
  assert.ok(readdirSync('journal').length <= 6, readdirSync('journal').join());
}
console.log(`passed on ${process.platform}`);
