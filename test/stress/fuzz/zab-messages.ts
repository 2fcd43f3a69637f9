import type { ZabMessage } from '../../../src/entries/zab.ts';
import type { LeaderLogMessage } from '../../../src/raft/leader-log/messages.ts';
import { raftMessage } from './raft-messages.ts';
import type { Random } from './random.ts';

/** A message that a Zab server may send. */
export function zabMessage(random: Random, count: () => number = () => random.count()): ZabMessage {
  const zxid = { epoch: count(), index: count() };
  switch (random.below(10)) {
    case 0:
    case 1:
    case 2: {
      const state = random.pick(['looking', 'following', 'leading'] as const);
      const leader = random.oneIn(4) ? random.name() : random.pick(['a', 'b', 'c']);
      return { type: 'notification', round: count(), state, leader, ...zxid };
    }
    case 3:
      return { type: 'followerInfo', acceptedEpoch: count() };
    case 4:
      return { type: 'leaderInfo', newEpoch: count(), isHandover: random.oneIn(2), ...zxid };
    case 5:
      return { type: 'ackEpoch', newEpoch: count(), ...zxid };
    case 6:
      return { type: 'observerInfo' };
    default:
      return logMessage(random, count);
  }
}

/** Generates any Raft message except vote requests and replies. */
export function logMessage(random: Random, count: () => number): LeaderLogMessage {
  const message = raftMessage(random, count);
  return message.type.includes('Vote') ? logMessage(random, count) : (message as LeaderLogMessage);
}
