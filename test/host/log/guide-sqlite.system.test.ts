import { mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { transformSync } from 'esbuild';
import { afterAll, describe, expect, it } from 'vitest';
import { openFileJournal } from '../../../src/entries/storage/file.ts';
import type { StateMachine } from '../../../src/host/log/state-machine.ts';
import { openSession } from '../../../src/host/sessions/session.ts';
import { withSessions } from '../../../src/host/sessions/with-sessions.ts';
import { MultiPaxosNode } from '../../../src/paxos/multi-paxos/node.ts';
import { RaftNode } from '../../../src/raft/node.ts';
import { MemoryNetwork } from '../../../src/transport/memory.ts';

interface Stock extends StateMachine<string> {
  count(item: string): number;
  snapshot(): AsyncIterable<Uint8Array>;
  pruneResults(snapshotIndex: number): void;
  close(): void;
}

const root = mkdtempSync(join(tmpdir(), 'quorate-guide-'));
const newDirectory = (): string => mkdtempSync(join(root, 'member-'));
afterAll(() => rmSync(root, { recursive: true }));

async function importFromGuide(): Promise<{ SqliteStock: new (directory: string) => Stock }> {
  const [, code] = /```ts\n([^]*?)^const network/m.exec(readFileSync('docs/guide/disk-state-machine.md', 'utf8'))!;
  symlinkSync(resolve('node_modules'), join(root, 'node_modules'), 'dir');
  writeFileSync(join(root, 'stock.mjs'), transformSync(code!, { loader: 'ts' }).code);
  return await import(join(root, 'stock.mjs'));
}

const { SqliteStock } = await importFromGuide();

describe.each(['Raft', 'Multi-Paxos'])("the guide's SQLite state machine on %s", (protocol) => {
  async function open(directory: string) {
    const journal = await openFileJournal({ directory: join(directory, 'journal'), cluster: 'shop', node: 'a' });
    const stock = new SqliteStock(directory);
    const transport = new MemoryNetwork().transport('a');
    const options = { transport, journal, stateMachine: withSessions(stock), members: { a: null } };
    const node = protocol === 'Raft' ? await RaftNode.open(options) : await MultiPaxosNode.open(options);
    await node.ready();
    async function close(): Promise<void> {
      await node.close();
      stock.close();
      await journal.close();
    }
    return { node, stock, close };
  }

  it.each([
    { snapshot: 'none', database: 'kept' },
    { snapshot: 'before', database: 'kept' },
    { snapshot: 'after', database: 'kept' },
    { snapshot: 'before', database: 'deleted' },
  ])('answers a retry after a restart with the original result: %o', async ({ snapshot, database }) => {
    const directory = newDirectory();
    let member = await open(directory);
    let restarts = 0;
    const session = await openSession<string>({
      async propose(command: Uint8Array) {
        for (; restarts > 0; restarts--) {
          await member.node.propose(command);
          if (snapshot === 'after') await member.node.snapshot();
          member.stock.pruneResults(member.node.status().lastSnapshot?.index ?? 0);
          await member.close();
          if (database === 'deleted') rmSync(join(directory, 'stock.db'));
          member = await open(directory);
        }
        return member.node.propose(command);
      },
    });
    await session.propose(Buffer.from('tea +10'));
    if (snapshot === 'before') await member.node.snapshot();
    restarts = 2;
    expect(await session.propose(Buffer.from('tea -3'))).toBe('7 in stock');
    expect(await session.propose(Buffer.from('tea -3'))).toBe('4 in stock');
    await session.close();
    await member.close();
  });
});

describe("the guide's SQLite state machine", () => {
  const commands = ['tea +5', 'tea -9', '?', 'tea -2'].map((text, i) => ({
    index: 2 * i + 3,
    data: Buffer.from(text),
  }));
  const results = ['5 in stock', 'out of stock', 'invalid command', '3 in stock'];

  async function stockAfter(count: number, directory = newDirectory()): Promise<Stock> {
    const stock = new SqliteStock(directory);
    await stock.apply(commands.slice(0, count));
    return stock;
  }

  it("skips the commands that another member's snapshot already contains", async () => {
    const directory = newDirectory();
    const stock = await stockAfter(1, directory);
    await stock.restore((await stockAfter(4)).snapshot());
    expect(stock.count('tea')).toBe(3);
    expect(await stock.apply(commands)).toEqual(results);
    expect(readdirSync(join(directory, 'tmp'))).toEqual([]);
  });

  it('rolls back the data and the applied index when a batch fails', async () => {
    const directory = newDirectory();
    const stock = await stockAfter(0, directory);
    const db = new DatabaseSync(join(directory, 'stock.db'));
    db.exec("INSERT INTO results VALUES (9, 'conflict')");
    expect(() => stock.apply(commands)).toThrow(/UNIQUE/);
    db.exec('DELETE FROM results');
    expect(await stock.apply(commands)).toEqual(results);
  });

  it('leaves the database unchanged when it is closed during a restore', async () => {
    const directory = newDirectory();
    const stock = await stockAfter(1, directory);
    const restoring = stock.restore((await stockAfter(4)).snapshot());
    stock.close();
    await expect(restoring).rejects.toThrow(/closed/);
    expect(new SqliteStock(directory).count('tea')).toBe(5);
  });
});
