import { EventEmitter, once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { defineState, map } from '../../../src/entries/state.ts';
import { openMember } from '../../../src/entries/state/node.ts';
import { readKeyFile } from '../../../src/entries/storage/encrypted.ts';
import { runCommand } from '../../../src/tools/cli/run.ts';
import { freePorts } from '../../e2e/process/free-ports.ts';
import { temporaryDirectory } from '../../storage/temporary-journal.ts';
import { quorate } from './in-process.ts';

describe('the backup of an encrypted journal', () => {
  const state = defineState(
    { values: map<string, string>() },
    { put: ({ values }, key: string, value: string) => void values.set(key, value) },
    { get: ({ values }, key: string) => values.get(key) },
  );

  /** Creates a journal that was written first without encryption and then with it, and its key file. */
  async function partlyEncryptedJournal(): Promise<{ root: string; members: Record<string, string>; keyFile: string }> {
    const [root, [port]] = [await temporaryDirectory(), await freePorts(1)];
    const members = { a: `127.0.0.1:${port}` };
    const keyFile = join(root, 'keys');
    await writeFile(keyFile, '01'.repeat(32));
    for (const encryption of [undefined, { keys: await readKeyFile(keyFile), acceptPlain: true }]) {
      const options = { id: 'a', members, directory: join(root, 'a'), state, ...(encryption && { encryption }) };
      await using member = await openMember(options);
      await member.ready();
      await member.state.put('k', encryption === undefined ? 'plain' : 'secret');
    }
    return { root, members, keyFile };
  }

  it('restores a partly plaintext backup with --accept-plain into fully encrypted journals', async () => {
    const { root, members, keyFile } = await partlyEncryptedJournal();
    await quorate('journal', 'backup', join(root, 'a'), join(root, 'backup'));
    const target = ['--as-new-cluster', 'new', '--member', `a=${members['a']}`, '--key-file', keyFile];
    const restore = ['journal', 'restore', join(root, 'backup'), join(root, 'new'), ...target];
    expect((await quorate(...restore)).error).toContain('--accept-plain');
    expect((await quorate(...restore, '--accept-plain')).code).toBe(0);
    const encryption = { keys: await readKeyFile(keyFile) };
    const directory = join(root, 'new', 'a');
    await using member = await openMember({ id: 'a', cluster: 'new', members, directory, state, encryption });
    await member.ready();
    expect(await member.state.get('k')).toBe('secret');
  });

  it('`backup --every` rereads the key file when it retries a failed verification', async () => {
    const { root, keyFile } = await partlyEncryptedJournal();
    const key = await readFile(keyFile);
    await writeFile(keyFile, '02'.repeat(32));
    const regularly = ['--every', '1', '--key-file', keyFile, '--accept-plain'];
    const events = new EventEmitter();
    const streams = {
      out: (text: string) => void events.emit('out', text),
      error: (text: string) => void events.emit('failed', text),
    };
    const [failed, done] = [once(events, 'failed'), once(events, 'out')];
    const ended = runCommand(['journal', 'backup', join(root, 'a'), join(root, 'backups'), ...regularly], streams);
    expect(String(await failed)).toContain('trying again soon');
    await writeFile(keyFile, key);
    expect(String(await done)).toContain('can be restored');
    process.emit('SIGINT', 'SIGINT');
    expect(await ended).toBe(0);
  });

  it('restores into a new, encrypted cluster with the keys in --key-file', async () => {
    const root = await temporaryDirectory();
    const [port] = await freePorts(1);
    const members = { a: `127.0.0.1:${port}` };
    const encryption = { keys: [new Uint8Array(32).fill(1)] };
    {
      await using member = await openMember({ id: 'a', members, directory: join(root, 'a'), state, encryption });
      await member.ready();
      await member.state.put('k', 'secret');
    }
    await writeFile(join(root, 'keys'), '01'.repeat(32));
    await quorate('journal', 'backup', join(root, 'a'), join(root, 'backup'));
    const target = ['--as-new-cluster', 'new', '--member', `a=${members.a}`];
    const restore = ['journal', 'restore', join(root, 'backup'), join(root, 'new'), ...target];
    expect((await quorate(...restore)).error).toContain('--key-file');
    expect((await quorate(...restore, '--key-file', join(root, 'keys'))).code).toBe(0);
    const options = { id: 'a', cluster: 'new', members, directory: join(root, 'new', 'a'), state };
    await expect(openMember(options)).rejects.toMatchObject({ code: 'journal-key' });
    await using member = await openMember({ ...options, encryption });
    await member.ready();
    expect(await member.state.get('k')).toBe('secret');
  });
});
