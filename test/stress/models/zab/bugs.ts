import type { Bug } from './harness.ts';

/** Bugs in discovery, synchronisation and broadcast. */
export const broadcastBugs = {
  /** ZOOKEEPER-335: the new epoch does not reach the journal. */
  promiseNotStored: {
    effects: (effects) => ({
      ...effects,
      writes: effects.writes.map((write) =>
        write.type === 'hardState' ? { ...write, term: 1, votedFor: null } : write,
      ),
    }),
  },
  /** A server answers the LEADERINFO of an epoch that it has promised to another leader. */
  promisedTwice: {
    input: (input, state) => {
      if (input.type === 'message' && input.message.type === 'leaderInfo') state.votedFor = null;
      return input;
    },
  },
  /** The leader counts a follower whose history is more recent than its own. */
  aheadCounted: {
    input: (input) => {
      if (input.type !== 'message' || input.message.type !== 'ackEpoch') return input;
      return { ...input, message: { ...input.message, epoch: 0, index: 0 } };
    },
  },
  /** ZOOKEEPER-3911, 4646 and 4785: NEWLEADER and proposals are acknowledged before they are durable. */
  earlyAck: {
    effects: (effects) => ({
      ...effects,
      messages: effects.messages.map((sent) =>
        sent.message.type === 'appendEntriesReply' ? { ...sent, after: 0 } : sent,
      ),
    }),
  },
  /** An update is accepted in any epoch, even if its predecessor was not. */
  orderNotChecked: {
    input: (input) => {
      if (input.type !== 'command' || input.command.type !== 'proposeInOrder') return input;
      return { ...input, command: { type: 'propose', id: input.command.id, payloads: input.command.payloads } };
    },
  },
} satisfies Record<string, Bug>;

/** Bugs in fast leader election. */
export const electionBugs = {
  /** A vote of an earlier round counts. */
  oldRoundCounted: {
    input: (input, { election }) => {
      if (input.type !== 'message' || input.message.type !== 'notification') return input;
      return { ...input, message: { ...input.message, round: Math.max(input.message.round, election.round) } };
    },
  },
  /** The longer history wins, whatever its epoch. */
  epochIgnored: {
    input: (input, { log }) => {
      if (input.type !== 'message' || input.message.type !== 'notification') return input;
      return { ...input, message: { ...input.message, epoch: log.entries.at(-1)!.term } };
    },
  },
} satisfies Record<string, Bug>;
