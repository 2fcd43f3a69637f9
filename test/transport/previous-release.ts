import { encodePacket, parsePacket } from '../../src/transport/custom/packet.ts';
import { ECHO_CHANNEL, PROBE_CHANNEL } from '../../src/transport/custom/part-support.ts';
import { PART_CHANNEL } from '../../src/transport/custom/parts.ts';

type Receive = (packet: Uint8Array) => void;

/** Delivers a packet as a custom transport of 1.1.0 would take it: it echoes probes, and drops parts. */
export function asPreviousRelease(bytes: Uint8Array, receive: Receive, reply: Receive): void {
  const packet = parsePacket(bytes);
  if (packet?.channel === PROBE_CHANNEL)
    reply(encodePacket({ ...packet, from: packet.to, to: packet.from, channel: ECHO_CHANNEL }));
  else if (packet?.channel !== PART_CHANNEL) receive(bytes);
}
