import { helloFrame } from '../../transport/stream-bench.ts';
import type { Attacker } from './attacker.ts';
import {
  repeatedly,
  bytewise,
  dial,
  garbage,
  hold,
  plain,
  silent,
  slowly,
  times,
  type Attack,
  type Dial,
} from './tactics.ts';

/** A TLS record header followed by the first half of a ClientHello (RFC 8446, section 4.1.2). */
function halfAClientHello({ random }: Attacker): Uint8Array {
  const header = Uint8Array.of(0x16, 3, 1, 2, 0);
  return Buffer.concat([header, Uint8Array.of(1, 0, 1, 0xfc, 3, 3), random.bytes(32), random.bytes(218)]);
}

const CLIENT_HELLO_PREFIX = Uint8Array.of(0x16, 3, 1, 2, 0, 1, 0, 1, 0xfc, 3, 3, ...new Uint8Array(39));

const withoutCertificate: Dial = (attacker) => attacker.dialTls({});
const withForeignCertificate: Dial = (attacker) => attacker.dialTls(attacker.entrance.foreign ?? {});

/** Attacks on the TLS handshake and on certificate checks, by name. */
export const tlsAttacks: Readonly<Record<string, Attack>> = {
  'random bytes before TLS': repeatedly(garbage, plain),
  'a hello without TLS': repeatedly(() => helloFrame({ id: 'plain' }), plain),
  'half a ClientHello': times(4, hold(halfAClientHello, plain)),
  'a ClientHello byte by byte': times(
    20,
    slowly(() => bytewise(CLIENT_HELLO_PREFIX), plain),
  ),
  'silent before TLS': times(100, silent(plain)),
  'TLS and nothing else': repeatedly(() => new Uint8Array(0), dial),
  'no certificate': repeatedly(() => helloFrame({ id: 'nobody' }), withoutCertificate),
  'a foreign certificate': repeatedly(() => helloFrame({ id: 'somebody' }), withForeignCertificate),
  'an id that the certificate does not name': repeatedly(() => helloFrame({ id: 'honest' }), dial),
};
