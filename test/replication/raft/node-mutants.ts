import type { Mutant } from '../../support/mutants.js';

const members = 'test/replication/raft/node-members.system.test.ts';
const queues = 'test/replication/raft/node-queues.system.test.ts';
const leadership = 'test/replication/consensus/leadership.system.test.ts';

/** Mistakes of the node that runs the machine. */
export const nodeMutants: readonly Mutant[] = [
  {
    name: 'a proposal that the network brings twice counts as failed',
    suite: queues,
    file: 'replication/consensus/leader-log/forwarding.ts',
    find: "'the network delivered this proposal twice', { outcome: 'unknown' }",
    replace: "'the network delivered this proposal twice'",
  },
  {
    name: 'a change that is applied late takes the addresses of members that were added since',
    suite: members,
    file: 'replication/consensus/leader-log/node/node.ts',
    find: 'filter((known) => known.index > index)',
    replace: 'filter((known) => known.index > this.#state.commitIndex)',
  },
  {
    name: 'a member that is started with its removal in the log does not hear of it',
    suite: members,
    file: 'replication/consensus/leader-log/node/node.ts',
    find: 'configurationAt(state, state.lastApplied)',
    replace: 'currentConfiguration(state)',
  },
  {
    name: 'a leader that stops takes the proposals of others',
    suite: 'test/replication/raft/node-handover.test.ts',
    file: 'replication/consensus/leader-log/node/node.ts',
    find: '  async #proposeHere(command: Uint8Array, options?: CallOptions): Promise<Result> {\n    this.#requireTaking();\n',
    replace: '  async #proposeHere(command: Uint8Array, options?: CallOptions): Promise<Result> {\n',
  },
  {
    name: 'a member that is removed again does not hear of it',
    suite: members,
    file: 'replication/consensus/leader-log/node/node.ts',
    find: '    if (isMember) this.#isRemoved = false;\n',
    replace: '',
  },
  {
    name: 'a closed node keeps the journal busy with a snapshot that it was receiving',
    suite: 'test/replication/raft/node-snapshots.system.test.ts',
    file: 'replication/consensus/leader-log/node/node.ts',
    find: '  #ended(reason: Error): void {\n    this.#transfers.abandon();\n',
    replace: '  #ended(reason: Error): void {\n',
  },
  {
    name: 'nobody hears that reads are taken again',
    suite: queues,
    file: 'replication/consensus/leader-log/node/node.ts',
    find: '        this.#host.deliver(output);\n        return this.#held.drained();\n',
    replace: '        return this.#host.deliver(output);\n',
  },
  {
    name: 'a proposal that comes again is forgotten when many came since',
    suite: 'test/replication/raft/forwarding.',
    file: 'replication/consensus/leader-log/forwarding.ts',
    find: ' || this.#older.has(key)',
    replace: '',
  },
  {
    name: 'remembers every proposal of others',
    suite: 'test/replication/raft/forwarding.',
    file: 'replication/consensus/leader-log/forwarding.ts',
    find: 'this.#recent.size === REMEMBERED',
    replace: 'this.#recent.size === Infinity',
  },
  {
    name: 'who gave up takes the place of who waits',
    suite: 'test/replication/raft/node-held-callers.test.ts',
    file: 'replication/consensus/leader-log/node/held-callers.ts',
    find: '      this.#held.delete(held!); // in case the signal aborted the call\n',
    replace: '',
  },
  {
    name: 'the vote is gone with the records that a snapshot of the leader replaces',
    suite: 'test/replication/raft/recovery.test.ts',
    file: 'replication/consensus/leader-log/checkpoints.ts',
    find: 'carry: encodeRecords(group, carry, protocol)',
    replace: 'carry: []',
  },
  {
    name: 'the log stays behind a snapshot that it conflicts with',
    suite: 'test/replication/raft/recovery.test.ts',
    file: 'replication/consensus/leader-log/checkpoints.ts',
    find: 'keepFrom: Infinity',
    replace: 'keepFrom: index + 1',
  },
  {
    name: 'a turn goes on behind an update that had no room',
    suite: leadership,
    file: 'replication/consensus/leader-log/node/leadership.ts',
    find: 'this.#overloads > overloads',
    replace: 'false',
  },
  {
    name: 'an update is not bound to the one before it',
    suite: leadership,
    file: 'replication/consensus/leader-log/node/leadership.ts',
    find: 'after: turn.lastId',
    replace: 'after: 0',
  },
  {
    name: 'other commands come between the updates of a turn',
    suite: leadership,
    file: 'replication/consensus/leader-log/node/leadership.ts',
    find: 'if (this.#open === null) return;',
    replace: 'return;',
  },
  {
    name: 'a turn begins before earlier commands are applied',
    suite: leadership,
    file: 'replication/consensus/leader-log/node/node.ts',
    find: 'await this.#host.log.reached(this.#state.log.lastIndex, { signal });',
    replace: '',
  },
];
