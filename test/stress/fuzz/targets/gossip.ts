import { messagePackCodec } from '../../../../src/entries/codec.ts';
import { isNodeId } from '../../../../src/entries/core.ts';
import {
  create,
  initialState,
  packMessage,
  parseMessage,
  type Member,
  type MembershipMachineOptions,
  type MembershipMessage,
} from '../../../../src/entries/membership.ts';
import { encodePacket, parsePacket } from '../../../../src/transport/gossip/packet.ts';
import { isChannelName } from '../../../../src/transport/port.ts';
import type { Random } from '../random.ts';
import { tryDecode, ensure, ensureSame, type Target } from '../target.ts';

/** Fuzzes the packets of the gossip transport. */
export const gossipPacket: Target = {
  name: 'gossip-packet',
  valid(random) {
    const kind = random.pick(['message', 'greeting', 'question', 'answer'] as const);
    const cluster = random.oneIn(8) ? 'zw\u00f6lf' : random.name();
    const [to, channel] = [kind === 'question' ? '' : random.name(), kind === 'message' ? random.name() : ''];
    const header = { kind, cluster, from: random.name(), to, channel };
    return new Uint8Array(encodePacket(header, random.bytes(random.length(20))));
  },
  check(input) {
    const parsed = parsePacket(Buffer.from(input.buffer, input.byteOffset, input.length));
    if (parsed === null) return 'rejected';
    const { kind, from, to, channel, body } = parsed;
    ensure(isNodeId(from) && (to === '' ? kind === 'question' : isNodeId(to)), 'ids are valid');
    ensure(kind === 'message' ? isChannelName(channel) : channel === '', 'only messages have a channel');
    ensure(body.length <= input.length, 'a body is a part of the packet');
    ensureSame('parsed, encoded, parsed', parsed, parsePacket(encodePacket(parsed, body)));
    return 'accepted';
  },
};

const codec = messagePackCodec();
const gpid = { ip: '10.0.0.1', port: 1, startTimeUs: 5, pid: 1 };
const options: MembershipMachineOptions = { name: 'self', address: 'self:1', gpid, seed: 1, maxMembers: 8 };

/** Fuzzes the parser of membership messages, and the machine that handles them. */
export const membershipMessage: Target = {
  name: 'membership-message',
  valid: (random) => codec.encode(packMessage(anyMessage(random))),
  check(input) {
    const value = tryDecode(() => codec.decode(input));
    const message = value && parseMessage(value.value);
    if (message === undefined) return 'rejected';
    ensureSame('parsed, packed, parsed', message, parseMessage(packMessage(message)));
    const machine = create(options, initialState(options));
    machine.step({ type: 'wake' }, 0);
    for (let now = 0; now < 3; now++) {
      machine.step({ type: 'message', from: 'b', message }, now);
      while (machine.take().messages.length > 0);
    }
    ensure(machine.size <= 8 && machine.self.name === 'self', 'a member keeps its limits and its name');
    return 'accepted';
  },
};

function anyMember(random: Random): Member {
  return {
    name: random.oneIn(4) ? 'self' : random.name(),
    run: `10.0.0.1:1:${random.below(10)}:1`,
    address: random.oneIn(4) ? null : 'b:1',
    state: random.pick(['alive', 'suspect', 'failed', 'left']),
    incarnation: random.below(5),
    metadata: random.oneIn(2) ? {} : { zone: random.name() },
  };
}

function anyMessage(random: Random): MembershipMessage {
  const members = random.list(4, () => anyMember(random));
  const updates = members.map((member) => ({ member, accuser: member.state === 'suspect' ? 'c' : null }));
  const [sequence, run] = [random.below(4), random.oneIn(2) ? '10.0.0.1:1:5:1' : '10.0.0.1:1:4:1'];
  const event = {
    name: 'e',
    body: random.bytes(3),
    origin: 'b',
    run,
    time: sequence,
    relays: random.pick([null, 0, 2]),
  };
  const news = { updates, events: random.oneIn(3) ? [event] : [] };
  return random.pick<MembershipMessage>([
    { type: 'gossip', ...news },
    { type: 'ping', sequence, run, ...news },
    { type: 'ack', sequence, coordinate: random.oneIn(2) ? null : [1, 2], ...news },
    { type: 'nack', sequence },
    { type: 'pingRequest', sequence, run, target: 'c', ...news },
    { type: 'sync', ask: random.oneIn(2), time: sequence, members },
    { type: 'sync', ask: random.oneIn(2), time: sequence, members, digest: random.bytes(64) },
    { type: 'answer', to: random.pick(['self', 'c']), by: 'b', time: sequence, body: random.bytes(2) },
  ]);
}
