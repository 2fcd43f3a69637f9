import { raftCodec } from '../../../src/raft/message-codec.ts';
import { frame, helloFrame } from '../../transport/stream-bench.ts';
import { raftMessage } from '../fuzz/raft-messages.ts';
import { anyValue } from '../fuzz/values.ts';
import { channelName, message, sleep, type Attacker } from './attacker.ts';
import {
  repeatedly,
  bytewise,
  dial,
  flood,
  garbage,
  hold,
  open,
  silent,
  slowly,
  times,
  type Attack,
} from './tactics.ts';

const raft = raftCodec();
/** The first 1 MiB of an 8 MiB frame. */
const HALF_A_FRAME = Buffer.concat([
  channelName('put'),
  Uint8Array.of(0, 0x7f, 0xff, 0xff, 1),
  new Uint8Array(1 << 20),
]);

/**
 * Random Raft messages. Leader messages and vote requests get term 0, because Raft trusts any server that sends them
 * with a newer term.
 */
function forgedRaftMessages({ random }: Attacker): Uint8Array {
  const parts: Uint8Array[] = [];
  while (parts.length < 50) {
    const forgery = raftMessage(random, () => (random.oneIn(8) ? random.count() : random.below(4)));
    const believed = ['appendEntries', 'installSnapshot', 'requestVote'].includes(forgery.type);
    parts.push(frame(1, raft.encode(believed ? { ...forgery, term: 0 } : forgery)));
  }
  return Buffer.concat(parts);
}

function malformedMessages({ random }: Attacker): Uint8Array {
  return Buffer.concat(Array.from({ length: 50 }, () => message(anyValue(random))));
}

/** Random channel names, each followed by one message. */
function unknownChannels({ random }: Attacker): Uint8Array {
  return Buffer.concat(Array.from({ length: 50 }, () => Buffer.concat([channelName(random.name()), message(1)])));
}

function puts({ random }: Attacker): Uint8Array {
  const body = new Uint8Array(2000); // twice the size that the server accepts
  const request = (): Uint8Array => message({ type: 'request', run: 1, id: random.below(2 ** 32), body });
  return Buffer.concat(Array.from({ length: 20 }, request));
}

const BOMBS = ['dd00ffffff'.repeat(10), '91'.repeat(200) + '00', 'df00ffffff', `dd00020000${'80'.repeat(0x2_0000)}`];

/** Attacks at the frame layer, by name. They apply to every transport. */
export const frameAttacks: Readonly<Record<string, Attack>> = {
  'random bytes': repeatedly(garbage, dial),
  'random bytes after the hello': repeatedly(garbage, open),
  'huge length': repeatedly(() => Uint8Array.of(0xff, 0xff, 0xff, 0xff, 1), open),
  'half a hello': times(
    4,
    hold(() => helloFrame().subarray(0, 20), dial),
  ),
  'half a frame': times(
    8,
    hold(() => HALF_A_FRAME, open),
  ),
  'silent strangers': times(200, silent(dial)),
  'one byte at a time': times(
    20,
    slowly(() => bytewise(helloFrame().subarray(0, 50)), dial),
  ),
  'unknown channels': flood(new Uint8Array(0), unknownChannels),
  'unknown types': flood(channelName('put'), malformedMessages),
  'unknown messages of Raft': flood(channelName('raft'), malformedMessages),
  bombs: repeatedly(
    ({ random }) => Buffer.concat([channelName('put'), frame(1, Buffer.from(random.pick(BOMBS), 'hex'))]),
    open,
  ),
  'forged messages of Raft': flood(channelName('raft'), forgedRaftMessages),
  'reads nothing': flood(channelName('put'), puts, false),
  'as fast as it can': flood(channelName('put'), puts),
  'one id many times': times(4, async (attacker) => {
    while (!attacker.stopped) await Promise.race([(await attacker.open('somebody')).closed, sleep(50)]);
  }),
};
