import { buffer } from 'node:stream/consumers';
import { expect, it } from 'vitest';
import type { QuorateError } from '../../../src/entries/core.ts';
import type { LogNodeOptions, ReplicatedLog, StateMachine } from '../../../src/entries/host.ts';
import { plainCommand, withSessions } from '../../../src/entries/host/sessions.ts';
import { MultiPaxosNode } from '../../../src/entries/paxos.ts';
import { RaftNode } from '../../../src/entries/raft.ts';
import { MemoryJournal, MemoryStore } from '../../../src/entries/storage/memory.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { ZabNode } from '../../../src/entries/zab.ts';
import { openOnStore } from '../../services/primary-backup/node-store.ts';

type Overrides = Readonly<Partial<Record<keyof StateMachine, unknown>>>;

const command = Uint8Array.of(1);
type Node = ReplicatedLog & { on(event: 'failed', listener: (error: unknown) => void): unknown };

const nodes = {
  RaftNode: (options: LogNodeOptions): Promise<Node> => RaftNode.open(options),
  ZabNode: (options: LogNodeOptions): Promise<Node> => ZabNode.open(options),
  PrimaryBackupNode: (options: LogNodeOptions): Promise<Node> => openOnStore(options),
  MultiPaxosNode: (options: LogNodeOptions): Promise<Node> => MultiPaxosNode.open(options),
};
const kinds = Object.keys(nodes) as (keyof typeof nodes)[];

/** Builds a state machine with ill-typed methods, as plain JavaScript could. */
function machine(wrong: Overrides): StateMachine {
  const apply: StateMachine['apply'] = (commands) => commands.map(() => null);
  return { apply, snapshot: () => [command], restore: buffer, ...wrong } as StateMachine;
}

/** Opens a single-member cluster. Its `failed` events are collected in `failures`. */
async function openAlone(
  kind: keyof typeof nodes,
  stateMachine: StateMachine,
  store = new MemoryStore(),
): Promise<{ readonly log: ReplicatedLog; readonly failures: unknown[]; readonly clock: VirtualClock }> {
  const clock = new VirtualClock();
  const transport = new MemoryNetwork({ clock }).transport('a');
  const journal = new MemoryJournal({ store });
  const options = { transport, journal, clock, stateMachine, members: { a: null } };
  const node = await nodes[kind](options);
  const failures: unknown[] = [];
  node.on('failed', (error) => failures.push(error));
  await clock.run(5000);
  return { log: node, failures, clock };
}

async function failureOf(clock: VirtualClock, call: Promise<unknown>): Promise<unknown> {
  const settled = call.then(
    () => 'nothing failed',
    (error: unknown) => error,
  );
  await clock.run(100);
  return settled;
}

const applyErrorPrefix = 'apply must return a list with one result for each command; it returned';

it.each(kinds)('%s fails with a clear error if `apply` does not return one result per command', async (kind) => {
  const answers = { undefined: undefined, 'an object': {}, '"x"': 'x', '0 results for 1 commands': [] };
  for (const [returned, value] of Object.entries(answers)) {
    const { log, failures, clock } = await openAlone(kind, machine({ apply: () => value }));
    await failureOf(clock, log.propose(command));
    expect(failures).toMatchObject([{ code: 'state-machine', message: `${applyErrorPrefix} ${returned}` }]);
  }
});

it("a state machine's `apply` may return a non-native thenable", async () => {
  const later = { then: (resolve: (results: string[]) => void) => resolve(['done']) };
  for (const wrap of [(inner: StateMachine) => inner, withSessions]) {
    const { log, clock } = await openAlone('RaftNode', wrap(machine({ apply: () => later })));
    expect(await failureOf(clock, log.propose(plainCommand(command)))).toBe('nothing failed');
  }
});

it.each<[string, unknown, string]>([
  ['text', 'state', 'a Uint8Array, or a list or generator of them; it returned "state"'],
  ['nothing', undefined, 'a Uint8Array, or a list or generator of them; it returned undefined'],
  ['texts', ['state'], 'each chunk of snapshot must be a Uint8Array; it returned "state"'],
  ['holes', [undefined], 'each chunk of snapshot must be a Uint8Array; it returned undefined'],
])("a node rejects with a clear error if its state machine's `snapshot` returns %s", async (_, returned, message) => {
  for (const wrap of [(inner: StateMachine) => inner, withSessions]) {
    const { log, clock } = await openAlone('RaftNode', wrap(machine({ snapshot: () => returned })));
    await failureOf(clock, log.propose(plainCommand(command)));
    const error = (await failureOf(clock, log.snapshot())) as QuorateError;
    expect(error).toMatchObject({ code: 'state-machine', message: expect.stringContaining(message) as string });
  }
});

it.each(kinds)('%s suggests `for await` if `restore` treats its chunks as an array', async (kind) => {
  const store = new MemoryStore();
  const { log, clock } = await openAlone(kind, machine({ snapshot: () => [command] }), store);
  await failureOf(clock, log.propose(command));
  expect(await failureOf(clock, log.snapshot())).toBe('nothing failed');
  await log.close();
  const restore = (chunks: unknown): unknown => new Uint8Array((chunks as Uint8Array[])[0]!.length);
  const message = expect.stringMatching(/^the state machine threw in restore: .*with `for await`/) as string;
  await expect(openAlone(kind, machine({ restore }), store)).rejects.toMatchObject({ code: 'state-machine', message });
  const own = new Error('an old format');
  await expect(openAlone(kind, machine({ restore: () => Promise.reject(own) }), store)).rejects.toBe(own);
});

it('a node rejects with a clear error if `checkCommand` returns `false` or a promise', async () => {
  const message =
    /^checkCommand must throw to refuse a command, and not be async; it returned (false|a value of type Promise)$/;
  for (const returned of [() => false, () => Promise.reject(new Error('not this one'))]) {
    for (const wrap of [(inner: StateMachine) => inner, withSessions]) {
      const { log } = await openAlone('RaftNode', wrap(machine({ checkCommand: returned })));
      await expect(async () => log.propose(plainCommand(command))).rejects.toThrow(message);
    }
  }
});

it('a node fails to open if `firstCommand` does not return a `Uint8Array`', async () => {
  for (const wrap of [(inner: StateMachine) => inner, withSessions]) {
    const wrong = openAlone('RaftNode', wrap(machine({ firstCommand: () => 'v1' })));
    await expect(wrong).rejects.toThrow('what firstCommand returned is "v1"; it must be a Uint8Array');
  }
});
