/**
 * Rotates the secret key of a running group in three steps, each a query to all members: add the new key, switch to it,
 * and remove the old keys.
 */
import { isBytes } from '../../../core/bytes.ts';
import { isQuorateError, QuorateError } from '../../../core/errors.ts';
import type { NodeId } from '../../../core/node-id.ts';
import { checkOptionKeys, pickOptions } from '../../../core/options.ts';
import { asOneCall } from '../../../core/outcome.ts';
import { checkSignal } from '../../../core/waiting/index.ts';
import type { Keyring } from '../../../transport/gossip/keyring.ts';
import type { Secret } from '../../../transport/secrets.ts';
import { QUERY_KEYS, type QueryOptions } from '../broadcasts.ts';
import type { Membership } from '../membership.ts';

/** The query that adds a new key to each member's keyring. */
const ADD = 'quorate/key/add';
/** The query that makes each member switch to the new key. */
const USE = 'quorate/key/use';
/** The query that removes all keys except the new key. */
const REMOVE = 'quorate/key/remove';

/** The result of a key rotation. */
export interface KeyRotation {
  /** The id of the new key. */
  readonly id: string;
  /** Whether the whole group uses the new key, and refuses the old one. */
  readonly isDone: boolean;
  /**
   * The members that did not confirm the last step, and may lack the key or not use it yet. Call again when they are
   * reachable.
   */
  readonly missing: readonly NodeId[];
}

/** Answers the key rotation queries by updating this member's keyring. */
export function handleKeyQueries(membership: Membership, keyring: Keyring): void {
  const register = (name: string, updateKeyring: (value: unknown) => void): void =>
    membership.answer(name, (value) => {
      try {
        updateKeyring(value);
        return true;
      } catch (error) {
        if (isQuorateError(error)) return false; // an invalid or unknown key
        throw error;
      }
    });
  register(ADD, (secret) => void keyring.add(secret as Secret));
  register(USE, (id) => keyring.use(id as string));
  register(REMOVE, (id) => {
    for (const key of keyring.status()) if (key.id !== id) keyring.remove(key.id);
  });
}

/**
 * Rotates the key of the whole group. Each step starts only after all live members have confirmed the previous step, so
 * no member is locked out. Stops at the first step that a member does not confirm.
 */
export async function rotateKey(
  membership: Membership,
  keyring: Keyring,
  secret: Secret,
  options: QueryOptions = {},
): Promise<KeyRotation> {
  checkOptionKeys('rotateKey', options, QUERY_KEYS);
  checkSignal(options.signal);
  const id = keyring.add(secret);
  const steps: readonly (readonly [string, unknown])[] = [
    [ADD, isBytes(secret) ? new Uint8Array(secret) : secret],
    [USE, id],
    [REMOVE, id],
  ];
  return asOneCall(options.signal, async (write) => {
    for (const [name, value] of steps) {
      const { answers, missing } = await write(membership.query(name, value, pickOptions(options, QUERY_KEYS)));
      const refused = Array.from(answers).flatMap(([member, answer]) => (answer === true ? [] : [member]));
      if (missing.length + refused.length > 0) return { id, isDone: false, missing: [...missing, ...refused].sort() };
    }
    return { id, isDone: true, missing: [] };
  });
}

/** The error for a key rotation on a member that has no secret. */
export function noSecretError(): QuorateError {
  return new QuorateError(
    'no-secret',
    'this member was opened without a secret, so it has no key to rotate; restart the group with a secret',
  );
}
