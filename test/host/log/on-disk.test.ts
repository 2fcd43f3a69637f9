import { describe, expect, it, vi } from 'vitest';
import type { CommittedCommand, DiskStateMachine, StateMachine } from '../../../src/entries/host.ts';
import { MultiPaxosNode } from '../../../src/entries/paxos.ts';
import { RaftNode, type RaftNodeOptions } from '../../../src/entries/raft.ts';
import { MemoryJournal, MemoryStore } from '../../../src/entries/storage/memory.ts';
import { ZabNode } from '../../../src/entries/zab.ts';
import type { CheckpointOptions, Journal, JournalRecord } from '../../../src/core/journal.ts';
import { skipApplied } from '../../../src/host/log/on-disk.ts';
import { encodeSessionCommand } from '../../../src/host/sessions/session-command.ts';
import { withSessions } from '../../../src/host/sessions/with-sessions.ts';
import { seedNewCluster } from '../../../src/raft/leader-log/new-cluster.ts';
import { line, LogCluster, Notebook, write, type Open } from '../../support/log-cluster.ts';

type Options = RaftNodeOptions<string>;
type Cluster = LogCluster<RaftNode<string>, Options>;

const PROTOCOLS = [
  ['Raft', (options: Options) => RaftNode.open(options)],
  ['Multi-Paxos', (options: never) => MultiPaxosNode.open(options)],
  ['Zab', (options: never) => ZabNode.open(options)],
] as unknown as [string, Open<RaftNode<string>, Options>][];

interface Contents {
  readonly index: number;
  readonly lines: readonly string[];
  readonly results: Readonly<Record<number, string>>;
}

const EMPTY: Contents = { index: 0, lines: [], results: {} };

/** A list of lines on a disk that remembers the contents after each transaction. */
class Disk implements DiskStateMachine<string> {
  readonly versions: Contents[];
  restores = 0;

  constructor(contents = EMPTY) {
    this.versions = [contents];
  }

  get contents(): Contents {
    return this.versions.at(-1)!;
  }

  appliedIndex(): number {
    return this.contents.index;
  }

  apply(commands: readonly CommittedCommand[]): string[] {
    return commands.map(({ index, data }) => {
      const lines = [...this.contents.lines, new TextDecoder().decode(data)];
      const result = `${lines.length}: ${lines.at(-1)}`;
      this.versions.push({ index, lines, results: { ...this.contents.results, [index]: result } });
      return result;
    });
  }

  resultOf(index: number): string {
    return this.contents.results[index]!;
  }

  discardResults(index: number): void {
    const results = Object.fromEntries(Object.entries(this.contents.results).filter(([at]) => Number(at) > index));
    this.versions.push({ ...this.contents, results });
  }

  snapshot(): Uint8Array[] {
    return [line(JSON.stringify(this.contents))];
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.versions.push(JSON.parse(Buffer.concat(await Array.fromAsync(chunks)).toString()) as Contents);
    this.restores++;
  }

  clear(): void {
    this.versions.push(EMPTY);
  }
}

const without = (method: keyof Disk, disk: Disk): Disk => Object.assign(disk, { [method]: undefined });
const sessionsOn = (disk: Disk) => withSessions(disk) as never;

async function* streamOf(chunks: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
  yield* chunks;
}

/** A journal that records its writes, so that any prefix of them can be repeated. */
class RecordingJournal extends MemoryJournal {
  readonly writes: ((journal: Journal) => Promise<void>)[] = [];
  beforeWrite = (): void => {};

  override append(records: readonly JournalRecord[]): Promise<void> {
    for (const record of records) this.#record((journal) => journal.append([record]));
    return super.append(records);
  }

  override async checkpoint(group: string, chunks: AsyncIterable<Uint8Array>, options: CheckpointOptions) {
    const data = await Array.fromAsync(chunks);
    this.#record((journal) => journal.checkpoint(group, streamOf(data), options));
    return super.checkpoint(group, streamOf(data), options);
  }

  #record(repeat: (journal: Journal) => Promise<void>): void {
    this.beforeWrite();
    this.writes.push(repeat);
  }
}

describe.each(PROTOCOLS)('a state machine with `appliedIndex` on %s', (protocol, open) => {
  const newCluster = (ids = ['a']): Cluster => new LogCluster(open, ids, { trailingEntries: 0 }).stopAfterTest();

  async function start(cluster: Cluster, id: string, options: Partial<Options>) {
    const member = await cluster.settled(cluster.start(id, options));
    await cluster.settled(member.node.ready());
    return member;
  }

  /** Writes a line, takes a snapshot, writes another line, and stops. */
  async function usedMember() {
    const [cluster, disk] = [newCluster(), new Disk()];
    const member = await start(cluster, 'a', { stateMachine: disk });
    await write(cluster, member, 'one');
    await cluster.settled(member.node.snapshot());
    await write(cluster, member, 'two');
    await cluster.stop('a');
    return { cluster, disk };
  }

  async function threeMembers() {
    const cluster = newCluster(['a', 'b', 'c']);
    const disks = new Map(cluster.ids.map((id) => [id, new Disk()]));
    for (const [id, stateMachine] of disks) await cluster.start(id, { stateMachine });
    const leader = await cluster.leader();
    await write(cluster, leader, 'one');
    await cluster.run(50);
    const id = cluster.others(leader.id)[0]!;
    return { cluster, leader, id, disks, disk: disks.get(id)! };
  }

  /** Opens a session, or finds it again, and returns a function that proposes its command with a sequence number. */
  async function openSessionOn(cluster: Cluster) {
    const propose = (command: Uint8Array): Promise<unknown> => cluster.settled(cluster.get('a').node.propose(command));
    const opened = await propose(encodeSessionCommand({ type: 'open', stampMs: 1, id: 'client' }));
    const { session } = opened as { session: number };
    return (sequence: number) =>
      propose(encodeSessionCommand({ type: 'command', stampMs: 1, session, sequence, lowest: 1, payload: line('x') }));
  }

  it('neither restores nor applies anything again at a restart', async () => {
    const { cluster, disk } = await usedMember();
    const reopened = new Disk(disk.contents);
    await start(cluster, 'a', { stateMachine: reopened });
    expect(reopened.versions).toEqual([disk.contents]);
  });

  it('is not restored from a snapshot that is newer only by entries that it never sees', async () => {
    const [cluster, disk] = [newCluster(), new Disk()];
    const { node } = await start(cluster, 'a', { stateMachine: sessionsOn(disk) });
    await (
      await openSessionOn(cluster)
    )(1);
    await openSessionOn(cluster);
    await cluster.settled(node.snapshot());
    await cluster.stop('a');
    await start(cluster, 'a', { stateMachine: sessionsOn(disk) });
    expect(disk.restores).toBe(0);
  });

  it('is rebuilt from the snapshot and the log after it was deleted', async () => {
    const { cluster } = await usedMember();
    const disk = new Disk();
    await start(cluster, 'a', { stateMachine: disk });
    expect(disk.contents.lines).toEqual(['one', 'two']);
  });

  it('restores a snapshot from before it had `appliedIndex`', async () => {
    const cluster = newCluster();
    const member = await start(cluster, 'a', { stateMachine: without('appliedIndex', new Disk()) });
    await write(cluster, member, 'one');
    await cluster.settled(member.node.snapshot());
    await cluster.stop('a');
    const disk = new Disk();
    await start(cluster, 'a', { stateMachine: disk });
    expect(disk.contents.lines).toEqual(['one']);
  });

  it("installs the leader's snapshot after falling behind", async () => {
    const { cluster, leader, id, disk } = await threeMembers();
    await cluster.stop(id);
    await write(cluster, leader, 'two');
    await cluster.run(2000);
    await cluster.settled(leader.node.snapshot());
    await write(cluster, leader, 'three');
    await start(cluster, id, { stateMachine: disk });
    expect(disk).toMatchObject({ restores: 1, contents: { lines: ['one', 'two', 'three'] } });
  });

  it('skips commands that it has, but that its journal lacks', async () => {
    const { cluster, leader, id, disks } = await threeMembers();
    await cluster.stop(id);
    await write(cluster, leader, 'two');
    const ahead = new Disk(disks.get(leader.id)!.contents);
    await start(cluster, id, { stateMachine: ahead });
    await write(cluster, await cluster.leader(), 'three');
    await cluster.run(50);
    expect(ahead.contents.lines).toEqual(['one', 'two', 'three']);
  });

  it('refuses to bootstrap a new cluster, at every attempt', async () => {
    const { disk } = await usedMember();
    const store = new MemoryStore();
    for (let attempt = 0; attempt < 2; attempt++) {
      const opening = newCluster().start('a', { stateMachine: disk, journal: new MemoryJournal({ store }) });
      await expect(opening).rejects.toMatchObject({ code: 'journal-mismatch' });
    }
  });

  it("stops the node if it is ahead of the cluster's log", async () => {
    const { cluster } = await usedMember();
    const errors: unknown[] = [];
    const stateMachine = new Disk({ ...EMPTY, index: 100 });
    await cluster.failure(start(cluster, 'a', { stateMachine, onError: (error) => void errors.push(error) }));
    expect(errors).toMatchObject([{ code: 'journal-mismatch' }]);
  });

  it('is cleared and rebuilt when its server rejoins with an empty journal', async () => {
    const { cluster, id } = await threeMembers();
    await cluster.stop(id);
    cluster.wipe(id);
    const disk = new Disk({ index: 3, lines: ['foreign'], results: {} });
    await start(cluster, id, { stateMachine: disk, rejoin: true });
    expect(disk.contents.lines).toEqual(['one']);
  });

  it('refuses to join with an empty journal if it has no `clear`', async () => {
    const { cluster, id } = await threeMembers();
    const stateMachine = without('clear', new Disk({ ...EMPTY, index: 3 }));
    const opening = cluster.start('d', { stateMachine, members: [id, 'd'], join: true });
    expect(await cluster.failure(opening)).toMatchObject({ code: 'journal-mismatch' });
  });

  it('is not cleared by an empty journal before a running cluster has answered', async () => {
    const disk = new Disk({ ...EMPTY, index: 3 });
    const opening = newCluster().start('a', { stateMachine: disk, members: {} });
    await expect(opening).rejects.toMatchObject({ code: 'journal-mismatch' });
    expect(disk.contents.index).toBe(3);
  });

  it('is not cleared if the cluster has no majority to remove its former member', async () => {
    const { cluster, leader, id, disk } = await threeMembers();
    await cluster.stop(id);
    await cluster.stop(leader.id);
    cluster.wipe(id);
    await cluster.failure(cluster.start(id, { stateMachine: disk, rejoin: true }));
    expect(disk.contents.lines).toEqual(['one']);
  });

  it('discards its results up to the index of a snapshot', async () => {
    const { disk } = await usedMember();
    expect(Object.values(disk.contents.results)).toEqual(['2: two']);
  });

  it('refuses a proposal in `checkCommand`', async () => {
    const cluster = newCluster();
    const checkCommand = (): never => {
      throw new Error('invalid command');
    };
    const { node } = await start(cluster, 'a', { stateMachine: Object.assign(new Disk(), { checkCommand }) });
    expect(await cluster.failure(node.propose(line('one')))).toMatchObject({ message: 'invalid command' });
  });

  it('is refused if `appliedIndex` returns no number', async () => {
    const stateMachine = Object.assign(new Disk(), { appliedIndex: () => null as never });
    await expect(newCluster().start('a', { stateMachine })).rejects.toThrow('appliedIndex must return a log index');
  });

  it('applies a retry once, and refuses its result, if it has no `resultOf`', async () => {
    const [cluster, disk] = [newCluster(), without('resultOf', new Disk())];
    await start(cluster, 'a', { stateMachine: sessionsOn(disk) });
    const propose = await openSessionOn(cluster);
    await propose(1);
    await cluster.stop('a');
    await start(cluster, 'a', { stateMachine: sessionsOn(disk) });
    expect(await propose(1)).toEqual({ type: 'refused', code: 'result-not-kept' });
    expect(disk.contents.lines).toEqual(['x']);
  });

  it('answers retries with the original results after a crash at any write, with any lost transactions', async () => {
    const [original, disk, journal] = [newCluster(), new Disk(), new RecordingJournal()];
    const versionsBeforeWrite: number[] = [];
    journal.beforeWrite = () => void versionsBeforeWrite.push(disk.versions.length);
    const { node } = await start(original, 'a', { stateMachine: sessionsOn(disk), journal });
    const firstCrash = journal.writes.length;
    const sequences = [1, 2, 3, 4];
    const propose = await openSessionOn(original);
    for (const sequence of sequences) {
      await propose(sequence);
      if (sequence % 2 === 1) await original.settled(node.snapshot());
    }
    for (let writes = firstCrash; writes <= journal.writes.length; writes++) {
      for (const contents of disk.versions.slice(0, versionsBeforeWrite[writes])) {
        const [cluster, survivor] = [newCluster(), new Disk(contents)];
        const copy = new MemoryJournal({ store: cluster.store('a') });
        for (const repeat of journal.writes.slice(0, writes)) await repeat(copy);
        // The second start uses a snapshot that was taken as early as possible during the first.
        for (const snapshotEveryEntries of [1, 0]) {
          await start(cluster, 'a', { stateMachine: sessionsOn(survivor), snapshotEveryEntries });
          const retry = await openSessionOn(cluster);
          for (const sequence of sequences)
            expect(await retry(sequence)).toEqual({ type: 'result', result: `${sequence}: x` });
          await cluster.stop('a');
        }
        expect(survivor.contents.lines).toHaveLength(sequences.length);
      }
    }
  });

  describe.skipIf(protocol === 'Multi-Paxos')('after a restore from a backup', () => {
    async function restoredCluster(ids: string[]) {
      const { cluster: old, disk } = await usedMember();
      const cluster = newCluster(ids);
      const members = Object.fromEntries(ids.map((id) => [id, null]));
      for (const node of ids) {
        const target = new MemoryJournal({ store: cluster.store(node) });
        await seedNewCluster(new MemoryJournal({ store: old.store('a') }), target, { node, members });
      }
      return { cluster, later: new Disk({ ...disk.contents, index: 50, lines: ['one', 'two', 'lost'] }) };
    }

    it('is refused on the first member', async () => {
      const { cluster, later } = await restoredCluster(['a']);
      await expect(cluster.start('a', { stateMachine: later })).rejects.toMatchObject({ code: 'journal-mismatch' });
    });

    it('is replaced on the other members', async () => {
      const { cluster, later } = await restoredCluster(['a', 'b']);
      await cluster.start('a', { stateMachine: new Disk() });
      await start(cluster, 'b', { stateMachine: later });
      await write(cluster, await cluster.leader(), 'new');
      await cluster.run(50);
      expect(later.contents.lines).toEqual(['one', 'two', 'new']);
    });
  });
});

describe('`skipApplied`', () => {
  const commands = ['one', 'two'].map((text, at) => ({ index: at + 1, data: line(text) }));
  const wrap = (disk: Disk) => skipApplied(disk) as Required<StateMachine<string>>;

  it('skips the commands that a restored snapshot has from after its start', async () => {
    const [ahead, target] = [new Disk(), new Disk()];
    ahead.apply(commands);
    const source = wrap(Object.assign(new Disk(), { snapshot: () => ahead.snapshot() }));
    await source.apply(commands.slice(0, 1));
    const machine = wrap(target);
    await machine.restore(streamOf(await Array.fromAsync(source.snapshot())));
    await machine.apply(commands.slice(1));
    expect(target.contents.lines).toEqual(['one', 'two']);
  });

  it('has a frozen snapshot only if the state machine declares one', () => {
    const disks = [new Disk(), Object.assign(new Disk(), { snapshotIsFrozen: true })];
    expect(disks.map((disk) => wrap(disk).snapshotIsFrozen)).toEqual([false, true]);
  });

  it('passes `restoredFromBackup` on to the state machine', async () => {
    const restoredFromBackup = vi.fn();
    await wrap(Object.assign(new Disk(), { restoredFromBackup })).restoredFromBackup(100);
    expect(restoredFromBackup).toHaveBeenCalledExactlyOnceWith(100);
  });
});

it('treats a state machine whose `appliedIndex` is not a method as any other', async () => {
  const cluster = new LogCluster(PROTOCOLS[0]![1], ['a'], {}).stopAfterTest();
  const member = await cluster.start('a', { stateMachine: Object.assign(new Notebook(), { appliedIndex: 9 }) });
  await cluster.settled(member.node.ready());
  expect(await cluster.settled(member.node.propose(line('one')))).toBe('1: one');
});
