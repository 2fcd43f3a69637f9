import { randomBytes } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { openStore } from '../../../../src/entries/coordination/node.ts';
import { openJobs } from '../../../../src/entries/jobs/node.ts';
import { defineState, map } from '../../../../src/entries/state.ts';
import { openMember } from '../../../../src/entries/state/node.ts';
import { openStreams } from '../../../../src/entries/stream/node.ts';
import { connectAppMembers, openAppMember } from '../../../../src/services/app/node/member.ts';
import { runJournalCommand } from '../../../../src/tools/cli/journal.ts';
import { freePorts } from '../../../e2e/process/free-ports.ts';
import { countAll, writeToAll } from './cluster.ts';

const folder = mkdtempSync(join(tmpdir(), 'quorate-app-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));
const [a, b] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`) as [string, string];
const memberOptions = (name: string) => ({ id: 'a', members: { a }, directory: join(folder, name) });

const state = defineState(
  { notes: map<string, true>() },
  { note: ({ notes, context }, text: string) => (notes.set(text, true), context.index) },
  { count: ({ notes }) => notes.size },
);

function contentsOf(name: string): string[] {
  const files = readdirSync(join(folder, name), { withFileTypes: true }).filter((entry) => entry.isFile());
  return files.map((file) => `${file.name} ${readFileSync(join(folder, name, file.name), 'latin1')}`);
}

it('encryption, backup and membership changes each cover all services of an embedded app', async () => {
  const key = randomBytes(32);
  const common = { state, encryption: { keys: [key] }, maxBytes: 160_000 };
  const first = await openAppMember({ ...memberOptions('old'), ...common });
  const client = await connectAppMembers({ members: { a }, state });
  for (const id of ['secret1', 'secret2', 'secret3'])
    await Promise.all([writeToAll(client, id), client.state.note(id)]);
  const limiter = client.rateLimiter('long', { limit: 1, windowMs: 60_000, whenAway: 'refuse' });
  const longKeys = ['1', '2', '1'].map((end) => 'x'.repeat(20_000) + end);
  expect(await Promise.all(longKeys.map((long) => limiter.allow(long)))).toEqual([true, true, false]);
  await client.cluster.backUp(join(folder, 'backup'));
  await writeToAll(first, 'lost');
  const lost = { index: await first.state.note('lost'), revision: first.store.contents().revision };
  await client.close();
  await first.close();

  writeFileSync(join(folder, 'keys'), key.toString('hex'), { mode: 0o600 });
  const keys = { file: join(folder, 'keys'), acceptPlain: false };
  const restore = { backup: join(folder, 'backup'), target: join(folder, 'new'), cluster: 'new', members: { a }, keys };
  await runJournalCommand({ type: 'restore', json: true, ...restore }, { out() {}, error() {} });
  const restored = await openAppMember({ ...memberOptions('new/a'), ...common, cluster: 'new' });
  const joined = await openAppMember({
    ...memberOptions('new/b'),
    ...common,
    cluster: 'new',
    id: 'b',
    members: { b },
    join: true,
  });
  await restored.member.changeMembers({ type: 'add', member: { id: 'b', address: b } });
  await restored.member.transferLeadership('b');
  expect([...(await countAll(joined)), await joined.state.count()]).toEqual([3, 3, 3, 3, 3, 3]);
  expect(await joined.state.note('secret4')).toBeGreaterThan(lost.index + 1000);
  expect(joined.store.contents().revision).toBeGreaterThan(lost.revision);
  await Promise.all([joined.close(), restored.close()]);
  expect(['old', 'backup', 'new/b'].filter((name) => contentsOf(name).join().includes('secret'))).toEqual([]);
});

it("an app and a standalone service reject each other's data directory without modifying it", async () => {
  const openState = (options: ReturnType<typeof memberOptions>) => openMember({ ...options, state });
  const refusal = { code: 'journal-mismatch', message: expect.stringContaining('openApp cannot share') as string };
  const app = await openAppMember(memberOptions('app'));
  await writeToAll(app, 'one');
  await app.close();
  for (const [name, open] of Object.entries({ openState, openStore, openJobs, openStreams })) {
    const other = await open(memberOptions(name));
    await ('member' in other ? other.member : other).ready();
    await other.close();
    const before = [name, 'app'].flatMap(contentsOf);
    await expect(openAppMember(memberOptions(name))).rejects.toMatchObject(refusal);
    await expect(open(memberOptions('app'))).rejects.toMatchObject(refusal);
    const changed = [name, 'app'].flatMap(contentsOf).filter((file) => !before.includes(file));
    expect(changed.map((file) => file.slice(0, 40))).toEqual([]);
  }
});
