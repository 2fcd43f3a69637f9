/*
 * A process that runs all attacks at once. The parent first sends an `AttackSetup`; each later message requests the
 * connection counts.
 */
import type { TransportName } from '../../stress/attacks/attacked-transport.ts';
import { Attacker } from '../../stress/attacks/attacker.ts';
import { attacksOn } from '../../stress/attacks/attacks.ts';
import type { Identity } from '../../transport/certificates.ts';

/** The test server to attack, and the certificates to use. */
export interface AttackSetup {
  readonly address: string;
  readonly transport: TransportName;
  /** For `tls`: the certificate of each attack, by its name. */
  readonly certified: Readonly<Record<string, Identity>>;
  /** For `tls`: a certificate from an untrusted CA. */
  readonly foreign?: Identity;
}

const running: { readonly name: string; readonly attacker: Attacker }[] = [];

function start({ certified, foreign, ...where }: AttackSetup): void {
  for (const [name, attack] of Object.entries(attacksOn(where.transport))) {
    const identity = certified[name];
    const certificates = { ...(identity && { certified: identity }), ...(foreign && { foreign }) };
    const attacker = new Attacker(name, { ...where, ...certificates });
    void attack(attacker);
    running.push({ name, attacker });
  }
}

process.once('message', (setup: AttackSetup) => {
  start(setup);
  process.on('message', () => {
    process.send?.(Object.fromEntries(running.map(({ name, attacker }) => [name, attacker.count])));
  });
});
process.on('disconnect', () => process.exit());
