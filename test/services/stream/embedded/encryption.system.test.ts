import { randomBytes } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import type { EncryptedJournal } from '../../../../src/entries/storage/encrypted.ts';
import { backupFileJournal } from '../../../../src/entries/storage/file.ts';
import { openStreams } from '../../../../src/entries/stream/node.ts';
import { runJournalCommand } from '../../../../src/tools/cli/journal.ts';
import { freePorts } from '../../../e2e/process/free-ports.ts';
import { append, definition, readAll, record } from './world.ts';

const folder = mkdtempSync(join(tmpdir(), 'quorate-streams-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));
const pathOf = (name: string) => join(folder, name);

it('records stay encrypted through key rotation, a restore, and a join with a different key', async () => {
  const [a, b] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`) as [string, string];
  const [oldKey, newKey, ownKey] = Array.from({ length: 3 }, () => randomBytes(32));
  const small = { segmentBytes: 500, trailingEntries: 0, maxTrailingEntries: 0 };
  const open = (name: string, key: Uint8Array, more = {}) =>
    openStreams({ id: 'a', members: { a }, directory: pathOf(name), encryption: { keys: [key] }, ...small, ...more });
  const records = Array.from({ length: 12 }, (_, n) => record(`secret${n}`, `secret${n % 3}`));

  await using first = await open('old', oldKey!);
  const stream = await first.engine.open(definition('s', { versioned: true }));
  await append(first.engine, stream, records.slice(0, 6));
  (first.member.journal as EncryptedJournal).useKeys({ keys: [newKey!, oldKey!] });
  await append(first.engine, stream, records.slice(6, 9));
  await first.engine.erase(stream, 0, 'secret0');
  await first.member.node.snapshot();
  await append(first.engine, stream, records.slice(10));
  await backupFileJournal(pathOf('old'), pathOf('backup'));
  await first.close();

  writeFileSync(pathOf('keys'), newKey!.toString('hex'), { mode: 0o600 });
  const keys = { file: pathOf('keys'), acceptPlain: false };
  const restore = { backup: pathOf('backup'), target: pathOf('new'), cluster: 'new', members: { a }, keys };
  await runJournalCommand({ type: 'restore', json: true, ...restore }, { out() {}, error() {} });
  await using restored = await open('new/a', newKey!, { cluster: 'new' });
  await using joined = await open('new/b', ownKey!, { cluster: 'new', id: 'b', members: { b }, join: true });
  await restored.member.changeMembers({ type: 'add', member: { id: 'b', address: b } });
  await restored.member.transferLeadership('b');
  expect(await readAll(joined.engine, stream)).toMatchObject(records.filter(({ key }) => key !== 'secret0'));

  await joined.close();
  for (const directory of ['old', 'backup', 'new/b'].map(pathOf))
    for (const entry of readdirSync(directory, { withFileTypes: true }).filter((one) => one.isFile()))
      expect(readFileSync(join(directory, entry.name)).includes('secret'), entry.name).toBe(false);
});
