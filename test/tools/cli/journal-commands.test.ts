import { mkdir, open, readdir, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { RaftNode } from '../../../src/entries/raft.ts';
import { openFileJournal } from '../../../src/entries/storage/file.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { parseCommand } from '../../../src/tools/cli/arguments.ts';
import { runCommand } from '../../../src/tools/cli/run.ts';
import { entry, source } from '../../storage/records.ts';
import { journalOptions, temporaryDirectory, withJournal } from '../../storage/temporary-journal.ts';

/** Runs a command in this process. */
async function quorate(...args: readonly string[]): Promise<{ code: number; out: string; error: string }> {
  let [out, error] = ['', ''];
  const code = await runCommand(args, { out: (text) => void (out += text), error: (text) => void (error += text) });
  return { code, out, error };
}

/** A closed journal with three entries and a checkpoint. */
async function prepare(): Promise<{ root: string; directory: string }> {
  const root = await temporaryDirectory();
  const directory = join(root, 'journal');
  await withJournal(journalOptions(directory), async (journal) => {
    await journal.append([1, 2, 3].map((index) => entry('g', index)));
    await journal.checkpoint('g', source('state'), { keepFrom: 3, carry: [] });
  });
  return { root, directory };
}

async function corruptFile(path: string): Promise<void> {
  await using file = await open(path, 'r+');
  await file.write('S', 0);
}

describe('quorate', () => {
  it('--help lists the commands and exits with 0', async () => {
    const { code, out, error } = await quorate('--help');
    expect({ code, error }).toEqual({ code: 0, error: '' });
    for (const verb of ['check', 'backup', 'restore']) expect(out).toContain(`quorate journal ${verb}`);
  });

  it('--version prints the version of the package', async () => {
    const { version } = JSON.parse(await readFile('package.json', 'utf8')) as { readonly version: string };
    expect(await quorate('--version')).toEqual({ code: 0, out: `${version}\n`, error: '' });
  });

  it.each([
    { args: [], why: 'no command is given' },
    { args: ['journey'], why: 'no command journey' },
    { args: ['journal', 'repair', 'x'], why: 'no command journal repair' },
    { args: ['journal', 'check'], why: 'DIRECTORY must be given' },
    { args: ['journal', 'check', 'a', 'b'], why: 'DIRECTORY must be given, found a b' },
    { args: ['journal', 'check', ''], why: 'DIRECTORY must be given, found ""' },
    { args: ['journal', 'check', 'a b', '\n'], why: 'DIRECTORY must be given, found "a b" "\\n"' },
    { args: [''], why: 'no command ""' },
    { args: ['journal', ''], why: 'no command journal ""' },
    { args: ['journal', 'check', 'a', '--force'], why: "Unknown option '--force'" },
    { args: ['journal', 'backup', 'a', 'b', '--member', 'c'], why: 'are only for journal restore' },
    { args: ['journal', 'check', 'a', '--accept-plain'], why: '--accept-plain needs --key-file' },
    { args: ['journal', 'restore', 'a', 'b', '--member', 'c'], why: '--as-new-cluster must name a new cluster' },
    { args: ['journal', 'restore', 'a', 'b', '--as-new-cluster', 'c'], why: '--member must name at least one' },
    {
      args: ['journal', 'restore', 'a', 'b', '--as-new-cluster', 'c', '--member', 'a=1', '--member', 'a=2'],
      why: 'one member twice',
    },
  ])('$args is a usage error and exits with 2', async ({ args, why }) => {
    const { code, out, error } = await quorate(...args);
    expect({ code, out }).toEqual({ code: 2, out: '' });
    expect(error).toContain(why);
  });
});

describe('quorate journal check', () => {
  it("prints the journal's cluster, node and groups, and exits with 0", async () => {
    const { directory } = await prepare();
    const { code, out } = await quorate('journal', 'check', directory);
    expect(code).toBe(0);
    expect(out).toMatch(/^cluster +cluster$/m);
    expect(out).toMatch(/^node +node$/m);
    expect(out).toMatch(/^g +3 to 3 +number 1, 5 bytes +0$/m);
  });

  it('--json prints one line', async () => {
    const { directory } = await prepare();
    const { code, out } = await quorate('journal', 'check', directory, '--json');
    expect(code).toBe(0);
    expect(JSON.parse(out)).toMatchObject({ ok: true, cluster: 'cluster', groups: [{ group: 'g', lastIndex: 3 }] });
  });

  it('reports the file and byte offset of corruption, and exits with 1', async () => {
    const { directory } = await prepare();
    const path = join(directory, 'checkpoint-0000000001-g');
    await corruptFile(path);
    const { code, out, error } = await quorate('journal', 'check', directory, '--json');
    expect(code).toBe(1);
    expect(error).toContain(`${path} is corrupt at byte 0`);
    expect(JSON.parse(out)).toMatchObject({ ok: false, code: 'journal-corrupt', path, offset: 0 });
  });

  it('exits with 2 for a path that is not a journal', async () => {
    const root = await temporaryDirectory();
    for (const path of [root, join(root, 'missing')]) expect((await quorate('journal', 'check', path)).code).toBe(2);
  });
});

describe('quorate journal backup', () => {
  it('copies a journal that another process has open', async () => {
    const { root, directory } = await prepare();
    await using journal = await openFileJournal(journalOptions(directory));
    await journal.append([entry('g', 4)]);
    const { code } = await quorate('journal', 'backup', directory, join(root, 'backup'));
    expect(code).toBe(0);
    const { out } = await quorate('journal', 'check', join(root, 'backup'), '--json');
    expect(JSON.parse(out)).toMatchObject({ takenAt: expect.any(String), groups: [{ group: 'g', lastIndex: 4 }] });
  });

  it('exits with 1 and leaves no files behind when the journal is damaged', async () => {
    const { root, directory } = await prepare();
    await rm(join(directory, 'checkpoint-0000000001-g'));
    const { code, error } = await quorate('journal', 'backup', directory, join(root, 'backup'));
    expect(code).toBe(1);
    expect(error).toContain('journal-missing-file');
    expect(await readdir(root)).toEqual(['journal']);
  });
});

describe('quorate journal restore', () => {
  const newCluster = ['--as-new-cluster', 'second', '--member', 'x'];

  it.each(['', '127.0.0.1', '::1', '[::1]', 'localhost', 'db.example:', '10.0.0.1:99999'])(
    'refuses the unusable member address "%s"',
    async (address) => {
      const { code, error } = await quorate('journal', 'restore', 'b', 't', ...newCluster, '--member', `b=${address}`);
      expect(code).toBe(2);
      expect(error).toContain(`--member b=${address} needs an address with a port`);
    },
  );

  it('warns only about an address that has neither a port nor a scheme', async () => {
    const addresses = ['server-b', '10.0.0.1:4101', '[::1]:4101', 'wss://shop.example/b', 'ipc:b'];
    const warned: string[] = [];
    for (const address of addresses) {
      const { error } = await quorate('journal', 'restore', 'none', 't', ...newCluster, '--member', `b=${address}`);
      if (error.includes(`--member b=${address} names no port`)) warned.push(address);
    }
    expect(warned).toEqual(['server-b']);
  });

  it('refuses to restore from a journal that is not a backup', async () => {
    const { root, directory } = await prepare();
    const { code, error } = await quorate('journal', 'restore', directory, join(root, 'new'), ...newCluster);
    expect(code).toBe(2);
    expect(error).toContain('it is a journal, not a backup');
  });

  it('refuses the name of the old cluster', async () => {
    const { root, directory } = await prepare();
    await quorate('journal', 'backup', directory, join(root, 'backup'));
    const same = ['--as-new-cluster', 'cluster', '--member', 'node'];
    const { code, error } = await quorate('journal', 'restore', join(root, 'backup'), join(root, 'new'), ...same);
    expect(code).toBe(2);
    expect(error).toContain('different from the name of the old cluster');
    expect((await readdir(root)).sort()).toEqual(['backup', 'journal']);
  });

  it('refuses a non-empty target and leaves it untouched', async () => {
    const { root, directory } = await prepare();
    const [backup, target] = [join(root, 'backup'), join(root, 'new')];
    await quorate('journal', 'backup', directory, backup);
    await mkdir(join(target, 'precious'), { recursive: true });
    const { error } = await quorate('journal', 'restore', backup, target, ...newCluster);
    expect(error).toContain('a new or empty directory');
    expect(await readdir(target)).toEqual(['precious']);
  });

  it('refuses an invalid member id before creating the target', async () => {
    const { root, directory } = await prepare();
    const [backup, target] = [join(root, 'backup'), join(root, 'new')];
    await quorate('journal', 'backup', directory, backup);
    const { error } = await quorate('journal', 'restore', backup, target, ...newCluster, '--member', 'a b');
    expect(error).toMatch(/--member .*without spaces/);
    expect(await readdir(root)).not.toContain('new');
  });

  it('escapes path-like member names in the names of their directories', async () => {
    const root = await temporaryDirectory();
    const [directory, backup, target] = [join(root, 'journal'), join(root, 'backup'), join(root, 'new')];
    await withJournal(journalOptions(directory), async (journal) => {
      const transport = new MemoryNetwork().transport('node');
      const stateMachine = { apply: () => [], snapshot: () => [], restore() {} };
      const node = await RaftNode.open({ transport, journal, stateMachine, members: { node: null }, newCluster: true });
      await node.close();
    });
    await quorate('journal', 'backup', directory, backup);
    const members = ['--as-new-cluster', 'second', '--member', '.', '--member', 'a/b'];
    expect(await quorate('journal', 'restore', backup, target, ...members)).toMatchObject({ code: 0, error: '' });
    expect((await readdir(target)).sort()).toEqual(['%2E', 'a%2Fb']);
  });

  it('exits with 1 and leaves the target empty if the backup contains a non-Raft group', async () => {
    const { root, directory } = await prepare();
    await quorate('journal', 'backup', directory, join(root, 'backup'));
    const { code, error } = await quorate('journal', 'restore', join(root, 'backup'), join(root, 'new'), ...newCluster);
    expect(code).toBe(1);
    expect(error).toContain('group g was not written by Raft');
    expect(await readdir(join(root, 'new'))).toEqual([]);
  });
});

describe('quorate journal backup --every', () => {
  it('reports and deletes a backup that cannot be restored, and exits on SIGTERM', async () => {
    const { root, directory } = await prepare();
    const args = ['journal', 'backup', directory, join(root, 'backups'), '--every', '3600', '--keep', '3'];
    let told = (_: string): void => {};
    const error = new Promise<string>((resolve) => (told = resolve));
    const ended = runCommand(args, { out: () => {}, error: told });
    expect(await error).toMatch(/^quorate: group g was not written by Raft .*; trying again soon\n$/);
    process.emit('SIGTERM', 'SIGTERM');
    expect(await ended).toBe(0);
    expect(await readdir(join(root, 'backups'))).toEqual([]);
  });
});

it.each([
  ['backup a b --every 90', { schedule: { everyMs: 90_000, keep: 7 } }],
  ['backup a b --every 1 --keep 3 --key-file k', { schedule: { keep: 3, keys: { file: 'k' } } }],
  ['restore a b --as-new-cluster c --member x --key-file k', { keys: { file: 'k', acceptPlain: false } }],
])('parses quorate journal %s as %j', (line, meaning) => {
  expect(parseCommand(['journal', ...line.split(' ')])).toMatchObject(meaning);
});

it.each([
  ['backup a b --as-new-cluster c', 'only for journal restore'],
  ['check a --key-file k', '--key-file is only for'],
  ['check a --every 1', 'only for journal backup'],
  ['check a --keep 1', 'only for journal backup'],
  ['backup a b --keep 3', 'need --every'],
  ['backup a b --key-file k', 'need --every'],
])('quorate journal %s is refused, as its option would have no effect', (line, why) => {
  expect(() => parseCommand(['journal', ...line.split(' ')])).toThrow(why);
});
