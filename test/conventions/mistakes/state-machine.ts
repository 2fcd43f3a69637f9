import { buffer } from 'node:stream/consumers';
import { plainCommand, withSessions } from 'quorate/host/sessions';
import { PaxosNode, RegisterNode } from 'quorate/paxos';
import { AsyncPrimaryBackupNode } from 'quorate/primary-backup';
import { majority } from 'quorate/quorum';
import { RaftNode } from 'quorate/raft';
import { MemoryJournal } from 'quorate/storage/memory';
import { MemoryNetwork } from 'quorate/transport/memory';
import { withStore } from '../../services/primary-backup/node-store.ts';
import { untyped, type Mistake, type Mistakes } from '../mistake.ts';

/* All replicated logs share these checks, so only Raft is used here. snapshot-contract.test.ts covers each log. */

const bytes = Uint8Array.of(1, 2, 3);
const apply = (commands: readonly unknown[]) => commands.map(() => 'done');
const validMachine = { apply, snapshot: () => [bytes], restore: buffer };
const nodeOptions = () => ({
  transport: new MemoryNetwork().transport('a'),
  journal: new MemoryJournal(),
  members: { a: null },
  onError() {},
});

async function withNode(stateMachine: unknown, call = (node: RaftNode): Promise<unknown> => node.propose(bytes)) {
  await using node = await RaftNode.open({ ...nodeOptions(), stateMachine: untyped(stateMachine) });
  return await call(node.on('failed', () => {}));
}

const proposing = (methods: object) => () => withNode({ ...validMachine, ...methods });

const storedBytes = (snapshot: unknown) => () =>
  withNode({ ...validMachine, snapshot }, async (node) => {
    await node.propose(bytes);
    await node.snapshot();
    return node.status().lastSnapshot?.bytes;
  });

const restoring = (restore: (chunks: AsyncIterable<Uint8Array>) => unknown) => () => {
  const machine = withSessions(untyped({ apply, snapshot: () => [0, 1, 2].map(() => new Uint8Array(100)), restore }));
  return machine.restore(untyped(machine.snapshot()));
};

function* returning(returned: unknown, chunks: Uint8Array[] = []) {
  yield* chunks;
  return returned;
}

async function* returningLater(returned: unknown) {
  return yield* returning(await Promise.resolve(returned));
}

const withJournal = (methods: object) => async () => {
  const journal = new MemoryJournal();
  await using node = await RaftNode.open({ ...nodeOptions(), journal, stateMachine: untyped(validMachine) });
  await node.on('failed', () => {}).propose(bytes);
  Object.assign(journal, methods);
  await node.propose(bytes);
  await node.snapshot();
};

const replaying = (replay: () => unknown) => () =>
  RaftNode.open({ ...nodeOptions(), journal: Object.assign(new MemoryJournal(), { replay }), stateMachine: { apply } });

async function decide(value: unknown) {
  await using node = await PaxosNode.open(nodeOptions());
  return await node.propose(untyped(value));
}

async function change(next: unknown, key: unknown = 'k', argument?: unknown) {
  await using node = await RegisterNode.open({
    ...nodeOptions(),
    changes: { next: next as (value: unknown, argument: unknown) => unknown },
  });
  return await node.change(untyped(key), 'next', argument);
}

async function changeInPlaceAndThrow() {
  const spoil = (value: Uint8Array): never => {
    value.fill(0);
    throw new Error('refused');
  };
  await using node = await RegisterNode.open({ ...nodeOptions(), changes: { set: () => bytes.slice(), spoil } });
  await node.change('k', 'set');
  await node.change('k', 'spoil').catch(() => {});
  return await node.read('k');
}

function nonBytesMistakes(call: (value: never) => unknown, refused: string): Mistake[] {
  const values = { undefined: undefined, null: null, 'a text': 'x', NaN: NaN, 'a promise': Promise.resolve(bytes) };
  return Object.entries(values).map(([what, value]) => [what, () => call(untyped(value)), { refused }]);
}

export default {
  'the option stateMachine': [
    ['undefined', () => withNode(undefined), { refused: 'stateMachine' }],
    ['a promise', () => withNode(Promise.resolve(validMachine)), { refused: 'await it' }],
    ['a bare function', () => withNode(apply), { refused: 'stateMachine is a function' }],
    ['apply alone', () => withNode({ apply }), { gives: 'done' }],
    ['no restore', proposing({ restore: undefined }), { refused: 'snapshot, restore' }],
    ['no snapshot', proposing({ snapshot: undefined }), { refused: 'snapshot, restore' }],
    [
      'restoredFromBackup without snapshots',
      () => withNode({ apply, restoredFromBackup() {} }),
      { refused: 'restoredFromBackup' },
    ],
    [
      'apply alone, where commands are rolled back',
      () => AsyncPrimaryBackupNode.open(withStore({ ...nodeOptions(), stateMachine: { apply } })),
      { refused: 'roll back' },
    ],
  ],
  apply: [
    ['returns undefined', proposing({ apply() {} }), { refused: 'apply must return' }],
    ['returns an empty list', proposing({ apply: () => [] }), { refused: 'apply must return' }],
    ['is async', proposing({ apply: () => Promise.resolve([7]) }), { gives: 7 }],
  ],
  snapshot: [
    ['returns bare bytes', storedBytes(() => bytes), { gives: 3 }],
    ['is async', storedBytes(() => Promise.resolve([bytes, bytes])), { gives: 6 }],
    ['returns undefined', storedBytes(() => undefined), { refused: 'snapshot must return' }],
    ['resolves to a string', storedBytes(() => Promise.resolve('{}')), { refused: 'snapshot must return' }],
    ['is a generator that returns its bytes', storedBytes(() => returning(bytes)), { refused: 'must yield' }],
    [
      'is an async generator that returns a list',
      storedBytes(() => returningLater([bytes])),
      { refused: 'must yield' },
    ],
    [
      'is a generator that returns its last chunk',
      storedBytes(() => returning(bytes, [bytes])),
      { refused: 'must yield' },
    ],
    ['is a generator that returns an empty list', storedBytes(() => returning([])), { gives: 0 }],
    ['returns a list of numbers', storedBytes(() => [1, 2]), { refused: 'each chunk of snapshot' }],
  ],
  restore: [
    ['closes its iterator', restoring((chunks) => chunks[Symbol.asyncIterator]().return!()), { refused: 'unread' }],
    ['reads one chunk of three', restoring((chunks) => chunks[Symbol.asyncIterator]().next()), { refused: 'unread' }],
    [
      'leaves its loop early',
      restoring(async (chunks) => {
        for await (const _ of chunks) return;
      }),
      { refused: 'unread' },
    ],
    ['does not await its reading', restoring((chunks) => void buffer(chunks)), { refused: 'unread' }],
  ],
  checkCommand: [
    ['returns false', proposing({ checkCommand: () => false }), { refused: 'checkCommand' }],
    ['is async', proposing({ checkCommand: () => Promise.reject(new Error('no')) }), { refused: 'checkCommand' }],
    ['returns its error', proposing({ checkCommand: () => new Error('no') }), { refused: 'checkCommand' }],
  ],
  firstCommand: [
    ['returns undefined', proposing({ firstCommand() {} }), { gives: 'done' }],
    ['returns a string', proposing({ firstCommand: () => 'v1' }), { refused: 'firstCommand' }],
    ['is async', proposing({ firstCommand: () => Promise.resolve(bytes) }), { refused: 'firstCommand' }],
  ],
  'the command of propose': nonBytesMistakes(
    (value) => withNode(validMachine, (node) => node.propose(value)),
    'command',
  ),
  'a log with sessions': [['gets bare bytes', () => withNode(withSessions({ apply })), { warns: 'plainCommand' }]],
  'the payload of plainCommand': nonBytesMistakes(plainCommand, 'Uint8Array'),
  'a journal': [
    ['replay without a result', replaying(() => {}), { refused: 'journal.replay' }],
    ['replay resolves to a list', replaying(() => Promise.resolve([])), { refused: 'journal.replay' }],
    ['replay returns bare records', replaying(() => [{ group: 'raft', data: bytes }]), { refused: 'journal.replay' }],
    [
      'replay returns no chunks',
      replaying(() => [{ type: 'checkpoint', group: 'raft' }]),
      { refused: 'journal.replay' },
    ],
    ['append without a promise', withJournal({ append() {} }), { refused: 'journal.append' }],
    ['checkpoint without a promise', withJournal({ checkpoint() {} }), { refused: 'journal.checkpoint' }],
  ],
  'one system for both phases': [
    ['PaxosNode', () => PaxosNode.open({ ...nodeOptions(), quorums: untyped(majority(['a'])) }), { refused: 'phase' }],
    [
      'RegisterNode',
      () => RegisterNode.open({ ...nodeOptions(), changes: {}, quorums: untyped(majority(['a'])) }),
      { refused: 'phase' },
    ],
  ],
  'the value of PaxosNode.propose': nonBytesMistakes(decide, 'value'),
  'a change function of a register': [
    ['undefined', () => change(undefined), { refused: 'changes' }],
    ['returns undefined', () => change(() => {}), { refused: 'next must return' }],
    ['returns NaN', () => change(() => NaN), { refused: 'next must return' }],
    ['is async, and throws', () => change(() => Promise.reject(new Error('no'))), { refused: 'next must return' }],
    ['changes bytes in place', changeInPlaceAndThrow, { gives: bytes }],
  ],
  'the arguments of RegisterNode.change': [
    ['null as the key', () => change(() => 1, null), { refused: 'key' }],
    ['NaN', () => change(() => 1, 'k', NaN), { refused: 'argument' }],
    ['a promise', () => change(() => 1, 'k', Promise.resolve(1)), { refused: 'argument' }],
  ],
} satisfies Mistakes;
