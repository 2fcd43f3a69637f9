import type { TransportName } from './attacked-transport.ts';
import { frameAttacks } from './frame-attacks.ts';
import type { Attack } from './tactics.ts';
import { tlsAttacks } from './tls-attacks.ts';
import { webSocketAttacks } from './websocket-attacks.ts';

const TRANSPORT_ATTACKS: Readonly<Record<TransportName, Readonly<Record<string, Attack>>>> = {
  tcp: {},
  tls: tlsAttacks,
  websocket: webSocketAttacks,
};

/** All attacks that apply to a transport, by name. */
export function attacksOn(transport: TransportName): Readonly<Record<string, Attack>> {
  return { ...frameAttacks, ...TRANSPORT_ATTACKS[transport] };
}
