import type { TransportName } from './attacked-transport.js';
import { frameAttacks } from './frame-attacks.js';
import type { Attack } from './tactics.js';
import { tlsAttacks } from './tls-attacks.js';
import { webSocketAttacks } from './websocket-attacks.js';

const TRANSPORT_ATTACKS: Readonly<Record<TransportName, Readonly<Record<string, Attack>>>> = {
  tcp: {},
  tls: tlsAttacks,
  websocket: webSocketAttacks,
};

/** All attacks that apply to a transport, by name. */
export function attacksOn(transport: TransportName): Readonly<Record<string, Attack>> {
  return { ...frameAttacks, ...TRANSPORT_ATTACKS[transport] };
}
