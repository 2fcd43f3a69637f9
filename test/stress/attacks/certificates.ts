import { Authority, type Identity } from '../../transport/certificates.ts';
import { idsOf } from './attacker.ts';

/** Issues certificates for the nodes of the attacked cluster and for the attackers. */
export class AttackCertificates {
  readonly #authority: Authority;
  readonly #foreign: Authority;

  private constructor(authority: Authority, foreign: Authority) {
    this.#authority = authority;
    this.#foreign = foreign;
  }

  static async create(): Promise<AttackCertificates> {
    return new AttackCertificates(await Authority.create('the authority'), await Authority.create('a foreign one'));
  }

  /** Issues a valid node certificate. */
  of(id: string): Promise<Identity> {
    return this.#authority.identity(id);
  }

  /** Issues a valid certificate for each attack's ids, and one certificate from an untrusted CA. */
  async ofAttackers(
    attacks: readonly string[],
  ): Promise<{ readonly certified: Record<string, Identity>; readonly foreign: Identity }> {
    const certified: Record<string, Identity> = {};
    for (const attack of attacks) {
      const names = idsOf(attack).map((value) => ({ type: 'dns', value }) as const);
      certified[attack] = await this.#authority.issue(attack, { names });
    }
    return { certified, foreign: await this.#foreign.issue('somebody') };
  }
}
