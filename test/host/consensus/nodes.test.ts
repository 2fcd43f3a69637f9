import { describe, expect, it } from 'vitest';
import type { Journal, JournalRecord, ReplayItem, ReplayOptions } from '../../../src/entries/core.ts';
import { MultiPaxosNode, PaxosNode, RegisterNode } from '../../../src/entries/paxos.ts';
import { RaftNode } from '../../../src/entries/raft.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { ZabNode } from '../../../src/entries/zab.ts';
import { uncaughtDuring } from '../../raft/node-cluster.ts';
import { Notebook } from '../../support/log-cluster.ts';

interface Options {
  readonly journal?: Journal;
  readonly members?: Readonly<Record<string, string | null>>;
}

/** Opens a node that writes to its journal as soon as it is admitted. */
type Open = (options: Options) => Promise<AnyNode>;

interface AnyNode {
  status(): { readonly failed: Error | null; readonly admitted: boolean };
  close(): Promise<void>;
}

const clock = new VirtualClock();

/** Options for a single-node cluster. */
const singleNodeOptions = ({ journal = new MemoryJournal(), members = { a: null } }: Options) => {
  return { transport: new MemoryNetwork({ clock }).transport('a'), journal, members, clock };
};

describe.each<[string, Open]>([
  ['RaftNode', (options) => RaftNode.open({ ...singleNodeOptions(options), stateMachine: new Notebook() })],
  ['ZabNode', (options) => ZabNode.open({ ...singleNodeOptions(options), stateMachine: new Notebook() })],
  ['MultiPaxosNode', (options) => MultiPaxosNode.open({ ...singleNodeOptions(options), stateMachine: new Notebook() })],
  [
    'RegisterNode',
    async (options) => {
      const node = await RegisterNode.open({ ...singleNodeOptions(options), changes: { set: () => 1 } });
      clock.after(1, () => void node.change('k', 'set').catch(() => {}));
      return node;
    },
  ],
  [
    'PaxosNode',
    async (options) => {
      const node = await PaxosNode.open(singleNodeOptions(options));
      clock.after(1, () => void node.propose(Uint8Array.of(1)).catch(() => {}));
      return node;
    },
  ],
])('%s', (_, open) => {
  it('does not replay the journal records of other groups', async () => {
    const journal = new CountingJournal();
    await journal.append(
      Array.from({ length: 10 }, (_item, i) => ({ group: 'other', index: i + 1, data: new Uint8Array(1) })),
    );
    await (await open({ journal })).close();
    expect(journal.replayed).toBe(0);
  });

  it('raises a failure as an uncaught error if there is no listener, and reports it in status()', async () => {
    const journal = new FailingJournal();
    const node = await open({ journal });
    expect(node.status().failed).toBeNull();
    journal.isBroken = true;
    const uncaught = await uncaughtDuring(() => clock.run(5000));
    expect(uncaught).toMatchObject([{ message: 'no space' }]);
    expect(node.status().failed).toMatchObject({ code: 'node-failed', cause: { message: 'no space' } });
  });

  it('rejects a Map as `members`, because it would be read as empty', async () => {
    const members = new Map([['a', null]]) as unknown as Record<string, null>;
    await expect(open({ members })).rejects.toMatchObject({ code: 'invalid-option', option: 'members' });
  });
});

/** Counts replayed items. */
class CountingJournal extends MemoryJournal {
  replayed = 0;

  override async *replay(options?: ReplayOptions): AsyncGenerator<ReplayItem, void, void> {
    for await (const item of super.replay(options)) {
      this.replayed++;
      yield item;
    }
  }
}

class FailingJournal extends MemoryJournal {
  isBroken = false;

  override async append(records: readonly JournalRecord[]): Promise<void> {
    if (this.isBroken) throw new Error('no space');
    return super.append(records);
  }
}
