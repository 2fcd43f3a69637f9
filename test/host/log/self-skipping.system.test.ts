import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { openFileJournal } from '../../../src/entries/storage/file.ts';
import { openSession } from '../../../src/host/sessions/session.ts';
import { withSessions } from '../../../src/host/sessions/with-sessions.ts';
import { MultiPaxosNode } from '../../../src/paxos/multi-paxos/node.ts';
import { RaftNode } from '../../../src/raft/node.ts';
import { MemoryNetwork } from '../../../src/transport/memory.ts';
import { SqliteStock } from './sqlite-stock.ts';

const root = mkdtempSync(join(tmpdir(), 'quorate-stock-'));
const newDirectory = (): string => mkdtempSync(join(root, 'member-'));
afterAll(() => rmSync(root, { recursive: true }));

describe.each(['Raft', 'Multi-Paxos'])('a state machine that skips replayed commands by itself, on %s', (protocol) => {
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
