import type { Mutant } from '../support/mutants.ts';

const members = 'test/raft/node-members.system.test.ts';
const queues = 'test/raft/node-queues.system.test.ts';
const leadership = 'test/host/consensus/leadership.system.test.ts';

/** Bugs injected into the node that drives the Raft machine. */
export const nodeMutants: readonly Mutant[] = [
  {
    name: 'a proposal that the network delivers twice counts as failed',
    suite: queues,
    file: 'host/forwarding/duplicate-filter.ts',
    find: "'the network delivered this proposal twice', { outcome: 'unknown' }",
    replace: "'the network delivered this proposal twice'",
  },
  {
    name: 'a change that is applied late drops the addresses of members that were added since',
    suite: members,
    file: 'raft/leader-log/node/node.ts',
    find: 'filter((item) => item.index > index)',
    replace: 'filter((item) => item.index > this.#state.commitIndex)',
  },
  {
    name: 'a member that is started with its removal in the log never emits removed',
    suite: members,
    file: 'raft/leader-log/node/removal-watch.ts',
    find: 'configurationAt(state, state.lastApplied)',
    replace: 'configurationAt(state, state.log.lastIndex)',
  },
  {
    name: 'a stopping leader accepts forwarded proposals',
    suite: 'test/raft/node-handover.test.ts',
    file: 'host/forwarding/forwarder.ts',
    find: '  async #proposeLocally(command: Uint8Array, options?: CallOptions, onAppended?: OnAppended): Promise<Result> {\n    this.#node.requireAccepting();\n',
    replace:
      '  async #proposeLocally(command: Uint8Array, options?: CallOptions, onAppended?: OnAppended): Promise<Result> {\n',
  },
  {
    name: 'a member removed a second time does not emit removed',
    suite: members,
    file: 'raft/leader-log/node/removal-watch.ts',
    find: '    if (isMember) this.#isRemoved = false;\n',
    replace: '',
  },
  {
    name: 'a closed node keeps the journal busy with a snapshot that it was receiving',
    suite: 'test/raft/node-snapshots.system.test.ts',
    file: 'raft/leader-log/node/node.ts',
    find: '  #handleClosed(reason: Error): void {\n    this.#abandonSnapshot();\n',
    replace: '  #handleClosed(reason: Error): void {\n',
  },
  {
    name: 'drained is not emitted when reads are accepted again',
    suite: queues,
    file: 'raft/leader-log/node/node.ts',
    find: '        this.#host.deliver(output);\n        return this.#forwarder.blockedCallers.drained();\n',
    replace: '        return this.#host.deliver(output);\n',
  },
  {
    name: "a forwarded proposal's id is evicted too early to detect a duplicate",
    suite: 'test/host/forwarding/duplicate-filter.',
    file: 'host/forwarding/duplicate-filter.ts',
    find: ' || this.#olderKeys.has(key)',
    replace: '',
  },
  {
    name: 'never evicts the ids of forwarded proposals',
    suite: 'test/host/forwarding/duplicate-filter.',
    file: 'host/forwarding/duplicate-filter.ts',
    find: 'this.#recentKeys.size === DEDUP_WINDOW',
    replace: 'this.#recentKeys.size === Infinity',
  },
  {
    name: 'an aborted caller is released instead of a waiting caller',
    suite: 'test/host/forwarding/blocked-callers.test.ts',
    file: 'host/forwarding/blocked-callers.ts',
    find: '      this.#waiters.delete(waiter!); // in case the signal aborted the call\n',
    replace: '',
  },
  {
    name: "installing the leader's snapshot discards the stored vote",
    suite: 'test/raft/recovery.test.ts',
    file: 'raft/leader-log/checkpoints.ts',
    find: 'carry: encodeRecords(group, retainedRecords, protocol)',
    replace: 'carry: []',
  },
  {
    name: 'keeps a log that conflicts with an installed snapshot',
    suite: 'test/raft/recovery.test.ts',
    file: 'raft/leader-log/checkpoints.ts',
    find: 'keepFrom: Infinity',
    replace: 'keepFrom: index + 1',
  },
  {
    name: 'a leadership continues after an update was rejected as overloaded',
    suite: leadership,
    file: 'raft/leader-log/node/leadership.ts',
    find: 'this.#overloadCount > overloads',
    replace: 'false',
  },
  {
    name: 'an update is not bound to the one before it',
    suite: leadership,
    file: 'raft/leader-log/node/leadership.ts',
    find: 'after: tenure.lastId',
    replace: 'after: 0',
  },
  {
    name: 'other commands interleave with the updates of a leadership',
    suite: leadership,
    file: 'raft/leader-log/node/leadership.ts',
    find: 'if (this.#current === null) return;',
    replace: 'return;',
  },
  {
    name: 'lead() resolves before earlier commands are applied',
    suite: leadership,
    file: 'raft/leader-log/node/node.ts',
    find: 'await this.#host.log.reached(this.#state.log.lastIndex, { signal });',
    replace: '',
  },
];
