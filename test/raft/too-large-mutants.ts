import type { Mutant } from '../support/mutants.ts';

const suite = 'test/raft/too-large.test.ts';
const file = 'raft/leader-log/too-large.ts';

/** Bugs in handling followers whose message size limit is lower than the leader's. */
export const tooLargeMutants: readonly Mutant[] = [
  {
    name: "ignores a follower's message size limit",
    suite,
    file: 'host/consensus/entry-size.ts',
    find: '  if (batchBytes === Infinity) return entries;\n',
    replace: '  if (batchBytes > 0) return entries;\n',
  },
  {
    name: 'resends an oversized entry forever',
    suite,
    file: 'raft/leader-log/replication.ts',
    find: '  else if (index <= (peer.skipped ?? 0)) awaitSnapshot(server, peer);\n',
    replace: '',
  },
  {
    name: 'probes forever after two oversized entries',
    suite,
    file: 'raft/leader-log/replication.ts',
    find: 'index <= (peer.skipped ?? 0)',
    replace: 'index === peer.skipped',
  },
  {
    name: 'takes no snapshot for a follower that lacks an entry that does not fit',
    suite,
    file,
    find: "  output(server, { type: 'snapshotNeeded' });\n",
    replace: '',
  },
  {
    name: 'requests no second snapshot when the first does not cover the oversized entry',
    suite,
    file: 'raft/leader-log/applying.ts',
    find: '  state.snapshotAsked = false;\n',
    replace: '',
  },
  {
    name: 'a leader keeps leading although no follower can receive its entry',
    suite,
    file: 'raft/leader-log/rules.ts',
    find: "  if (turn.blockedBySize && state.role === 'leader') stepDownIfBlocked(server);\n",
    replace: '',
  },
  {
    name: 'a leader steps down for followers that cannot form a quorum',
    suite,
    file,
    find: '  if (reachedIn(configuration, (id) => (blocked.some((peer) => peer.id === id) ? 1 : 0)) === 0) return;\n',
    replace: '  if (blocked.length === 0) return;\n',
  },
  {
    name: "keeps a follower's old size limit after it reconnects",
    suite,
    file: 'raft/leader-log/rules.ts',
    find: '  limitMessages(peer, Infinity);',
    replace: '',
  },
  {
    name: 'sends a snapshot in chunks that do not fit',
    suite,
    file: 'raft/leader-log/snapshot-sending.ts',
    find: 'Math.min(server.options.snapshotChunkBytes, Math.max(peer.batchBytes ?? peer.maxBytes ?? Infinity, 1))',
    replace: 'server.options.snapshotChunkBytes',
  },
];
